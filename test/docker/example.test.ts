/** Runs the containers example as a consumer project on a real Docker daemon. */
import assert from "node:assert/strict";
import { delimiter } from "node:path";
import { after, before, test } from "node:test";
import { copyExample } from "../engine/example-kit.ts";
import { buildImages, provideDocker, type Docker } from "../support/docker.ts";
import { provideImages } from "../support/images.ts";
import { packKit } from "../support/packed-kit.ts";
import { freePortBlock, freePorts } from "../support/ports.ts";
import { ensureTools } from "../support/toolchain.ts";

let docker: Docker;

before(async () => {
  docker = await provideDocker();
  await buildImages(docker);
  await provideImages(docker);
});

after(() => docker.stop());

test("containers: the cluster responds through its load balancer, and Prometheus and Grafana are running", async () => {
  const [http = 0, prometheus = 0, alertmanager = 0, grafana = 0] = await freePorts(4);
  const locations = [
    `target: { kind: "compose", compose: { dockerHost: "${docker.host}", nodePort: ${await freePortBlock(3, 1, 1)} } }`,
    `loadBalancer: { httpPort: ${http} }`,
    `observability: { prometheus: { port: ${prometheus} }, alertmanager: { port: ${alertmanager} }, grafana: { port: ${grafana} } }`,
  ];
  await using example = await copyExample("containers", await packKit(), locations.join(", "));
  const { pluginFolders } = await ensureTools({ needs: ["docker"] });
  example.project.env["PATH"] = [...pluginFolders, example.project.env["PATH"]].join(delimiter);
  const outputs = await example.up();
  const status = await fetch(`${String(outputs["address"])}/api/v1/cluster/status`);
  assert.equal(((await status.json()) as { nodes: unknown[] }).nodes.length, 3);
  assert.equal((await fetch(`${String(outputs["prometheus"])}/-/ready`)).status, 200);
  assert.equal((await fetch(`${String(outputs["grafana"])}/api/health`)).status, 200);
  assert.match(String(outputs["password"]), /^\S{16,}$/);
});
