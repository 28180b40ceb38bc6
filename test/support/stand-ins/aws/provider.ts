/** A stand-in for Pulumi's AWS provider. It accepts every resource and sends no request. account.ts sets it up. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { appendFileSync, existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { isIP } from "node:net";
import { join } from "node:path";
import * as pulumi from "@pulumi/pulumi";
import { getCertificateOutputs, lookUpAccount } from "../../../../components/aws/testing/account-limits.ts";
import { secretSignature, signatureKey } from "../../../../components/provider/core/values.ts";

type Values = Record<string, unknown>;

const directory = process.env["AWS_STUB_DIRECTORY"] ?? "";
const secretFile = (id: unknown) => join(directory, encodeURIComponent(String(id)));
const getKind = (urn: string) => urn.split("::").at(-2)?.split(":").at(-1) ?? "";

function reveal(value: unknown): unknown {
  const map = value as Values;
  return map[signatureKey] === secretSignature ? map["value"] : value;
}

function getOutputs(kind: string, name: string, inputs: Values): Values {
  switch (kind) {
    case "Cluster":
      return { version: "1.35", ...(JSON.parse(readFileSync(join(directory, "cluster.json"), "utf8")) as Values) };
    case "Certificate":
      return getCertificateOutputs(inputs);
    case "Record":
      publishRecords(inputs);
      return {};
    case "Repository":
      return { repositoryUrl: `${process.env["AWS_STUB_REGISTRY"] ?? ""}/${String(inputs["name"])}` };
    case "Eip":
      return { allocationId: name, publicIp: "198.51.100.1" };
    case "Role":
      return { name, arn: `arn:aws:iam::111122223333:role/${name}` };
    case "Topic":
      return { arn: `arn:aws:sns:${String(inputs["region"])}:111122223333:${name}` };
    case "Zone":
      writeFileSync(join(directory, "zone"), String(inputs["name"]));
      return { zoneId: "Z1", nameServers: ["ns.example.net"], primaryNameServer: "ns.example.net" };
    case "SecretVersion":
      writeFileSync(secretFile(inputs["secretId"]), String(reveal(inputs["secretString"])));
      return {};
    default:
      return {};
  }
}

/** Writes the records that lead to an address to `hosts`, which a test can mount as /etc/hosts. */
function publishRecords({ name, records = [] }: Values): void {
  const file = join(directory, "records");
  appendFileSync(file, `${String((reveal(records) as unknown[]).map(reveal)[0])} ${String(name)}\n`);
  const all = readFileSync(file, "utf8")
    .trim()
    .split("\n")
    .map((line) => line.split(" "))
    .reverse();
  const resolved = all.map(([target, host]) => [all.find(([, other]) => other === target)?.[0] ?? target ?? "", host]);
  const lines = resolved.filter(([address = ""]) => isIP(address) !== 0).map((entry) => entry.join(" "));
  writeFileSync(join(directory, "hosts"), `127.0.0.1 localhost\n${lines.join("\n")}\n`);
}

function lookUp(name: string, inputs: Values): Values {
  switch (name) {
    case "getAvailabilityZones":
      return { names: ["a", "b", "c"].map((letter) => `${String(inputs["region"])}${letter}`) };
    case "getAuthorizationToken":
      return { userName: "AWS", password: randomUUID() };
    case "getZone":
      // Only a zone that a stack created has tags.
      if (inputs["tags"] !== undefined && !existsSync(join(directory, "zone"))) throw new Error("no matching zone");
      // The account has every zone that is looked up by name.
      if (typeof inputs["name"] === "string") writeFileSync(join(directory, "zone"), inputs["name"]);
      return { zoneId: "Z1", name: readFileSync(join(directory, "zone"), "utf8") };
    case "getSecretVersion":
      if (!existsSync(secretFile(inputs["secretId"]))) throw new Error("couldn't find resource");
      return { secretString: readFileSync(secretFile(inputs["secretId"]), "utf8") };
    default:
      return (
        lookUpAccount(name, inputs, { vcpus: Number(process.env["AWS_STUB_VCPUS"] ?? 64) }) ??
        assert.fail(`the AWS stub has no function ${name}`)
      );
  }
}

/** As in AWS, a name is taken while its resource exists, and a secret's also during its recovery window. */
function reserveName(operation: string, kind: string, inputs: Values): void {
  const name = String(inputs["name"] ?? inputs["bucket"]);
  const file = secretFile(`${kind} ${name}`);
  if (operation === "create") writeFileSync(file, "", { flag: "wx" });
  if (operation !== "delete") return;
  rmSync(secretFile(name), { force: true });
  if (kind === "Bucket" || inputs["recoveryWindowInDays"] === 0) rmSync(file);
}

function record(operation: string, urn: string, inputs: Values): Values {
  const kind = getKind(urn);
  const name = urn.split("::").at(-1) ?? "";
  if (kind === "Secret" || kind === "Bucket") reserveName(operation, kind, inputs);
  appendFileSync(join(directory, "operations"), `${JSON.stringify({ operation, kind, name, inputs })}\n`);
  return operation === "delete" ? {} : { ...inputs, ...getOutputs(kind, name, inputs) };
}

await pulumi.provider.main(
  {
    version: "7.999.0",
    check: (_urn, _olds, inputs: Values) => Promise.resolve({ inputs }),
    create: (urn, inputs: Values) => {
      const ids: Record<string, string> = { Secret: String(inputs["name"]), Zone: "Z1" };
      const id = ids[getKind(urn)] ?? urn.split("::").at(-1) ?? "";
      return Promise.resolve({ id, outs: record("create", urn, inputs) });
    },
    update: (_id, urn, _olds, inputs: Values) => Promise.resolve({ outs: record("update", urn, inputs) }),
    delete: (_id, urn, outputs: Values) => {
      record("delete", urn, outputs);
      return Promise.resolve();
    },
    invoke: (token, inputs: Values) => Promise.resolve({ outputs: lookUp(token.split(":").at(-1) ?? "", inputs) }),
  },
  process.argv.slice(2),
);
