import assert from "node:assert/strict";
import { test } from "node:test";
import { dockerDuration, hardening, resourceLimits, toSeconds } from "./container.ts";

test("a container is unprivileged and can write only to its tmpfs mounts", () => {
  assert.deepEqual(
    hardening({ uid: 65534, gid: 65533 }, [
      { path: "/tmp", size: "16m" },
      { path: "/run/nginx", size: "8m" },
    ]),
    {
      user: "65534:65533",
      readOnly: true,
      securityOpts: ["no-new-privileges:true"],
      capabilities: { drops: ["ALL"] },
      tmpfs: {
        "/tmp": "rw,noexec,nosuid,nodev,size=16m,mode=1777",
        "/run/nginx": "rw,noexec,nosuid,nodev,size=8m,mode=1777,uid=65534,gid=65533",
      },
      restart: "unless-stopped",
      mustRun: true,
      logDriver: "json-file",
      logOpts: { "max-size": "10m", "max-file": "5" },
    },
  );
});

test("converts Kubernetes quantities to CPU shares, whole cores and megabytes", () => {
  const limits = (cpu: string, first = 0) => resourceLimits({ cpu, memory: "1Gi" }, first, 4);
  assert.deepEqual(limits("500m"), { cpuShares: 512, cpuSet: "0-0", memory: 1024, memorySwap: 1024 });
  assert.equal(limits("1m").cpuShares, 2);
  assert.equal(limits("1500m").cpuSet, "0-1");
  assert.equal(limits("4").cpuSet, "0-3");
  assert.equal(limits("64", 3).cpuSet, "0-3");
});

test("containers with limited CPU sets start at different cores", () => {
  const sets = (cpu: string) => [0, 1, 2, 3, 4].map((first) => resourceLimits({ cpu, memory: "1Gi" }, first, 4).cpuSet);
  assert.deepEqual(sets("1"), ["0-0", "1-1", "2-2", "3-3", "0-0"]);
  assert.deepEqual(sets("2"), ["0-1", "1-2", "2-3", "0-0,3-3", "0-1"]);
  assert.deepEqual(sets("3"), ["0-2", "1-3", "0-0,2-3", "0-1,3-3", "0-2"]);
});

test("formats durations as Docker does", () => {
  const cases = { "250ms": "250ms", "10s": "10s", "60s": "1m0s", "90s": "1m30s", "1h": "1h0m0s", "1500ms": "1.5s" };
  for (const [given, responded] of Object.entries(cases)) assert.equal(dockerDuration(given), responded);
  assert.equal(toSeconds("1500ms"), 2);
});
