import assert from "node:assert/strict";
import { test } from "node:test";
import { readClusterSpec } from "@quorumkit/schema";
import { parse } from "yaml";
import { alertmanagerConfig } from "./alertmanager.ts";

test("slack-channel-braces: escapes template actions in a channel and a routing key", () => {
  const receivers = [
    { name: "team", type: "slack", url: "https://example.com/a", channel: "#ops {{ .Name }} 50% O'Brien" },
    { name: "on-call", type: "pagerduty", key: "a{{{b" },
  ];
  const { value: spec } = readClusterSpec({
    name: "orders",
    system: "coordinator",
    observability: { alertmanager: { receivers } },
  });
  assert.ok(spec);
  const config = parse(alertmanagerConfig(spec).text) as { receivers: Record<string, Record<string, string>[]>[] };
  const [, team, onCall] = config.receivers;
  assert.equal(team?.["slack_configs"]?.[0]?.["channel"], `#ops {{"{{"}} .Name }} 50% O'Brien`);
  assert.equal(onCall?.["pagerduty_configs"]?.[0]?.["routing_key"], 'a{{"{{"}}{b');
});
