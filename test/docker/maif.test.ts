/** The maif-compose stack on a real Docker daemon, deployed by Pulumi and as a Swarm stack. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { assertPulled, pushFile } from "../support/artifact-files.ts";
import { run } from "../support/command.ts";
import { buildImages, type Docker, nodeImage, provideDocker } from "../support/docker.ts";
import { provideImages } from "../support/images.ts";
import { RecoverScenario } from "../support/recover-scenario.ts";
import { folderFor } from "../support/temporary.ts";
import { root } from "../support/toolchain.ts";
import { timed, until } from "../support/until.ts";
import { ComposeStack } from "./compose-stack.ts";
import { ensureSwarm, forwardBalancer, labelHost } from "./swarm.ts";

let docker: Docker;

before(async () => {
  docker = await provideDocker();
  await buildImages(docker);
  await provideImages(docker);
});

after(() => docker.stop());

test("files pushed through the load balancer survive the loss of a member, and the removal of two", async (t) => {
  const location = { name: "maif-compose", subnet: "10.213.98.0/24", gateway: "10.213.98.1" };
  const compose = await ComposeStack.open(docker, location);
  t.after(() => compose.remove());
  const { balancer } = compose;
  await timed(t, "three members", () => compose.up());
  // Larger than load_balancer.max_body_size.
  const files = [await pushFile(balancer, "test/large", 120 * 1024 * 1024)];
  await until("Prometheus scrapes all members", 180_000, async () => {
    return (await compose.query('up{job="maif"} == 1')).length === 3 || undefined;
  });

  // The leader received the upload.
  await docker.docker("kill", compose.container(`maif-${await compose.leader()}`));
  await assertPulled(balancer, files);
  files.push(await timed(t, "push after the loss", () => pushFile(balancer, "test/after-loss")));
  await assertPulled(balancer, files);

  // With one copy of each new file, the removed members have blocks that the remaining one lacks.
  const artifacts = { replication_factor: 1 };
  await timed(t, "one copy", () => compose.up({ artifacts }));
  for (let index = 0; index < 12; index += 1) files.push(await pushFile(balancer, `test/single-${index}`, 100_000));
  await timed(t, "one member", () => compose.up({ artifacts, members: 1, consensus: { engine: "etcd" } }));
  await assertPulled(balancer, files);
});

test("a rolling update replaces no second container until the first has its blocks", async (t) => {
  const location = { name: "maif-compose", subnet: "10.213.98.0/24", gateway: "10.213.98.1" };
  const compose = await ComposeStack.open(docker, location);
  t.after(() => compose.remove());
  await compose.up();
  const file = await pushFile(compose.balancer, "test/rolled", 1_000);
  const onFirst = (script: string) =>
    docker.docker(
      "exec",
      compose.container("maif-1"),
      "sh",
      "-ec",
      `cd /var/lib/quorumkit/artifacts/blocks; ${script}`,
    );
  const second = await compose.startedAt("maif-2");
  // The member can neither find nor create these folders.
  await onFirst('for folder in ??/*; do rm -r "$folder"; ln -s /absent/absent "$folder"; done');
  await compose.write({ resources: { limits: { memory: "900Mi" } } });
  const waiting = Promise.withResolvers<undefined>();
  const update = compose.stack.up({
    onOutput: (text) => {
      if (/waiting: .*maif-1 is missing \d+ cop/.test(text)) waiting.resolve(undefined);
    },
  });
  await Promise.race([waiting.promise, update]);
  assert.equal(await compose.startedAt("maif-2"), second);
  await onFirst('for folder in ??/*; do [ ! -L "$folder" ] || rm "$folder"; done');
  await update;
  assert.notEqual(await compose.startedAt("maif-2"), second);
  await assertPulled(compose.balancer, [file]);
});

test("quorum recovery from a member with a part of the blocks needs --accept-partial-data", async (t) => {
  const location = { name: "maif-compose", subnet: "10.213.98.0/24", gateway: "10.213.98.1" };
  const compose = await ComposeStack.open(docker, location);
  t.after(() => compose.remove());
  await compose.up({ artifacts: { replication_factor: 2 } });
  // Among this many blocks, some are almost certainly not on the survivor.
  for (let index = 0; index < 24; index += 1) await pushFile(compose.balancer, `test/file-${index}`, 100_000);
  const lost = ["maif-1", "maif-2"].map((name) => compose.container(name));
  await docker.docker("kill", ...lost);
  for (const container of lost) {
    const options = ["--network", "none", "--volumes-from", container, "--entrypoint", "sh"];
    await docker.docker("run", "--rm", ...options, nodeImage, "-c", "rm -rf /var/lib/quorumkit/*");
  }
  const scenario = await RecoverScenario.create(compose.stack);
  const refused = await scenario.recover("quorum", "--yes");
  assert.equal(refused.code, 1);
  assert.match(refused.stderr, /maif-3 has only a part of the data/);

  const { code, stdout, stderr } = await scenario.recover("quorum", "--yes", "--accept-partial-data");
  assert.equal(code, 1, stdout);
  assert.match(stderr, /the cluster serves, but it is degraded/);
  await assertPulled(compose.balancer, [await pushFile(compose.balancer, "test/after-recovery")]);
});

test("as a Swarm stack, it keeps its files if a member is lost", async (t) => {
  await using resources = new AsyncDisposableStack();
  await ensureSwarm(docker, resources);
  const output = join(folderFor(t), "swarm");
  const command = ["cli/quorumkit.mjs", "compose-file", "--stack", "maif-compose", "--swarm", "--json"];
  const printed = await run(process.execPath, [...command, "--output", output], { cwd: root });
  await labelHost(docker, printed);
  const file = join(output, "stack.yaml");
  await docker.docker("stack", "deploy", "--resolve-image", "never", "--compose-file", file, "maif");
  resources.defer(async () => {
    await docker.docker("stack", "rm", "maif");
  });
  await until("all services run", 720_000, async () => {
    const replicas = await docker.docker("stack", "services", "--format", "{{.Name}} {{.Replicas}}", "maif");
    assert.doesNotMatch(replicas, / 0\//);
    return true;
  });

  const balancer = await forwardBalancer(docker, "maif", resources);
  const files = [await pushFile(balancer, "test/before-loss")];
  await docker.docker("service", "rm", "maif_maif-1");
  await until("the member has stopped", 360_000, async () => {
    return (await docker.docker("ps", "--quiet", "--filter", "name=maif_maif-1")) === "" || undefined;
  });
  files.push(await timed(t, "push after the loss", () => pushFile(balancer, "test/after-loss")));
  await assertPulled(balancer, files);
});
