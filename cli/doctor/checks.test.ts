import assert from "node:assert/strict";
import { test } from "node:test";
import { defaultImages } from "@quorumkit/schema/internal/concerns/default-images.ts";
import {
  checkCapacity,
  checkCertificates,
  checkDisk,
  checkImages,
  checkLogin,
  checkNodeVersion,
  checkPorts,
  checkProgram,
} from "./checks.ts";

const gibibyte = 1024 ** 3;

test("reports a program as present, or as missing with a fix", () => {
  assert.deepEqual(checkNodeVersion("24.24.0", "/bin/node"), {
    name: "Node.js 24",
    state: "ok",
    found: "24.24.0, /bin/node",
  });
  assert.equal(checkNodeVersion("22.20.0", "/bin/node").fix, "npm install --save-dev node@24");
  assert.deepEqual(checkProgram("etcd 3.6", undefined, ["/bin/etcd is not used: it is 3.5.1, not 3.6"], "get it"), {
    name: "etcd 3.6",
    state: "missing",
    found: "/bin/etcd is not used: it is 3.5.1, not 3.6",
    fix: "get it",
  });
});

test("warns about a Node.js that can corrupt JSON keys", () => {
  const { state, found, fix } = checkNodeVersion("24.21.0", "/bin/node");
  assert.deepEqual([state, fix], ["warning", "npm install --save-dev node@24"]);
  assert.match(found, /^\/bin\/node: Node\.js 24\.21\.0 has a JSON\.parse bug .*fixed in 24\.22\.1/);
});

test("requires a passphrase only if the backend holds no keys", () => {
  const states = (login: Parameters<typeof checkLogin>[0]) =>
    checkLogin(login, "start").map(({ name, state }) => `${name} ${state}`);
  const backend = "file:///srv/state";
  assert.deepEqual(states({ backend: undefined, keepsKeys: false, passphrase: undefined }), ["Pulumi login missing"]);
  assert.deepEqual(states({ backend, keepsKeys: true, passphrase: undefined }), ["Pulumi login ok"]);
  assert.deepEqual(states({ backend, keepsKeys: false, passphrase: "a file" }), ["Pulumi login ok", "Passphrase ok"]);
  assert.deepEqual(states({ backend, keepsKeys: false, passphrase: undefined }), [
    "Pulumi login ok",
    "Passphrase missing",
  ]);
});

test("reports a port in use with its listener, unless that is the stack itself", () => {
  const port = { address: "127.0.0.1", port: 8080, option: "api.port" };
  const metrics = { ...port, port: 9090, code: undefined };
  const listener = "nginx (process 812)";
  assert.deepEqual(checkPorts([{ ...port, code: "EADDRINUSE", listener }, metrics]), [
    {
      name: "Port 8080",
      state: "missing",
      found: "in use by nginx (process 812)",
      fix: "stop the process that uses the port, or set api.port to a different port",
    },
  ]);
  const own = { ...port, code: "EADDRINUSE", listener, own: true };
  assert.deepEqual(checkPorts([own, metrics]), [
    { name: "Ports", state: "ok", found: "8080, 9090: free or in use by this stack" },
  ]);
  assert.equal(checkPorts([{ ...port, code: "EADDRNOTAVAIL" }])[0]?.found, "127.0.0.1 is not an address of this host");
  assert.deepEqual(checkPorts([]), []);
});

test("too few cores is a warning, but too little disk space is an error", () => {
  const requested = { cores: 3, memory: 6 * gibibyte };
  assert.equal(checkCapacity({ cores: 4, memory: 5.8 * gibibyte }, requested).state, "ok");
  assert.deepEqual(checkCapacity({ cores: 1, memory: 8 * gibibyte }, requested), {
    name: "CPU and memory",
    state: "warning",
    found: "1 core, 8.0 GiB, but the stack requests 3 cores, 6.0 GiB",
    fix: "lower resources.requests, or use a larger host",
  });
  assert.equal(checkDisk("/srv", 2 * gibibyte).state, "ok");
  assert.equal(checkDisk("/srv", gibibyte / 2).state, "missing");
});

test("reports certificates a month before they expire", () => {
  const now = Date.parse("2026-01-01T00:00:00Z");
  const certificate = (expiresAt: string | undefined, renewed = true) => ({
    file: "/srv/node.crt",
    expiresAt: expiresAt === undefined ? undefined : Date.parse(expiresAt),
    renewed,
  });
  const check = (...args: Parameters<typeof certificate>) => checkCertificates([certificate(...args)], now, "start")[0];
  assert.equal(check("2026-02-01")?.found, "1 found, the first expires on 2026-02-01");
  assert.deepEqual(check("2026-01-20"), {
    name: "Certificates",
    state: "warning",
    found: "/srv/node.crt expires on 2026-01-20",
    fix: "run start to renew the certificate",
  });
  assert.equal(check("2025-12-31")?.state, "missing");
  assert.equal(check(undefined, false)?.fix, "put a new certificate in /srv/node.crt");
  assert.deepEqual(checkCertificates([], now, "start"), []);
});

test("requires only the kit's own images to be present", () => {
  assert.equal(
    checkImages(["prom/prometheus:v3"], 3).found,
    "2 of 3 present; will be pulled on start: prom/prometheus:v3",
  );
  const own = checkImages([defaultImages.node, "prom/prometheus:v3"], 3);
  assert.deepEqual([own.state, own.fix], ["missing", "npx quorumkit images"]);
});
