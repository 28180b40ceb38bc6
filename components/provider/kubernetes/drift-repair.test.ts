import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import type { Properties } from "../core/handler.ts";
import { driftRepair } from "./drift-repair.ts";
import { FakeKubernetes, testContext } from "./testing/fake-kubernetes.ts";

const path = "/api/v1/namespaces/shop/services/orders";
const manager = "pulumi-kubernetes-1a2b";
const labels = { "app.kubernetes.io/part-of": "quorumkit" };
const spec = { selector: { app: "orders" }, ports: [{ port: 80, targetPort: 8080 }] };
const ownedLabels = { "f:metadata": { "f:labels": { "f:app.kubernetes.io/part-of": {} } } };
const ownedSpec: Record<string, object> = {
  "f:selector": {},
  "f:ports": { 'k:{"port":80}': { ".": {}, "f:port": {}, "f:targetPort": {} } },
};

let kubernetes: FakeKubernetes;
let { context, lines } = testContext();
let state: Properties;
const handler = driftRepair(() => Promise.resolve(kubernetes));

function service(changes: object = {}, { time = "2026-01-01T00:00:00Z", owned = ownedSpec, uid = "1" } = {}) {
  const managedFields = [{ manager, operation: "Apply", time, fieldsV1: { ...ownedLabels, "f:spec": owned } }];
  const metadata = { name: "orders", namespace: "shop", uid, labels, managedFields };
  return { apiVersion: "v1", kind: "Service", metadata, spec: { ...spec, ...changes } };
}

function inputs(output: object = service()): Properties {
  return { connection: {}, objects: [JSON.stringify(output)] };
}

async function failures(): Promise<string[]> {
  const found = await handler.check?.({ ...context, urn: "urn:pulumi:prod::shop::type::name" }, inputs(), inputs());
  return (found ?? []).map(({ reason }) => reason);
}

beforeEach(async () => {
  kubernetes = new FakeKubernetes();
  ({ context, lines } = testContext());
  kubernetes.objects.set(path, service());
  ({ state } = await handler.create(context, inputs()));
});

test("fields and list items that Pulumi does not own are not drift", async () => {
  kubernetes.objects.set(
    path,
    service({ clusterIP: "10.0.0.1", ports: [{ port: 1 }, { ...spec.ports[0], nodePort: 2 }] }),
  );
  assert.deepEqual(await handler.diff(context, "id", state, inputs()), { changes: [], notes: [] });
});

test("a changed field is applied again, also if a refresh has copied it into the outputs", async () => {
  const edited = service(
    { selector: { app: "orders", track: "canary" } },
    { owned: { "f:ports": ownedSpec["f:ports"] ?? {} } },
  );
  kubernetes.objects.set(path, edited);
  const { notes } = await handler.diff(context, "id", state, inputs(edited));
  assert.deepEqual(notes, ["repairs Service orders, which was changed outside Pulumi: spec.selector.track"]);

  kubernetes.onApply = () => kubernetes.objects.set(path, service({}, { time: "2026-01-02T00:00:00Z" })).get(path);
  const repaired = await handler.update(context, "id", state, inputs(edited));
  const metadata = { labels, name: "orders", namespace: "shop", uid: "1" };
  const manifest = { apiVersion: "v1", kind: "Service", metadata, spec };
  assert.deepEqual(kubernetes.applies, [{ path, manifest, fieldManager: manager }]);
  assert.deepEqual((await handler.diff(context, "id", repaired, inputs(edited))).changes, []);
});

test("a change that Pulumi previews or applies is not drift", async () => {
  const updated = service({ selector: { app: "other" } }, { time: "2026-01-02T00:00:00Z" });
  assert.deepEqual(await handler.diff(context, "id", state, inputs(updated)), {
    changes: [{ path: "objects", kind: "update", input: true }],
    notes: [],
  });
  kubernetes.objects.set(path, updated);
  await handler.update(context, "id", state, inputs(updated));
  assert.deepEqual(kubernetes.applies, []);
});

test("a deleted or recreated object fails the check, with the command that fixes it", async () => {
  assert.deepEqual(await failures(), []);
  const fix = "outside Pulumi. Fix: run pulumi up --refresh --stack prod";
  kubernetes.objects.set(path, service({}, { uid: "2" }));
  assert.deepEqual(await failures(), [`Service orders was recreated ${fix}`]);
  kubernetes.objects.clear();
  assert.deepEqual(await failures(), [`Service orders was deleted ${fix}`]);
});

test("an object that the user cannot read causes a warning", async () => {
  kubernetes.forbidden.add(path);
  assert.deepEqual(await failures(), []);
  assert.match(lines.join(), /^warning: Service orders was not checked for drift/);
});
