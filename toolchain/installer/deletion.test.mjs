import assert from "node:assert/strict";
import { test } from "node:test";
import { describeStop, describeStopped } from "./deletion-report.mjs";
import { assessDeletion, isDestructive } from "./deletion.mjs";

const parent = "urn:pulumi:dev::shop::quorumkit:single-node:SingleNode::orders";

function resource(type, name, inputs = {}, options = {}) {
  return { urn: `urn:pulumi:dev::shop::${type}::${name}`, type, custom: true, parent, inputs, ...options };
}

function node(keepData, backup = {}, options = {}) {
  const config = { storage: { data_dir: "/srv/data" }, backup };
  return resource("quorumkit:host:NodeProcess", "orders-process", { keepData, config }, options);
}

const password = resource("quorumkit:security:RandomToken", "orders-backup-password");
const database = resource("aws:rds/instance:Instance", "billing", {}, { parent: undefined });
const assess = (...resources) => assessDeletion(resources, () => true);
const deletedBy = (...resources) => assess(...resources).deleted.map(({ location }) => location);
const report = (impact, exists = () => false) => describeStopped("dev", impact, "npm start", exists);

test("kept data needs no confirmation, and the report says where it is", () => {
  const impact = assess(node(true), password);
  assert.equal(isDestructive(impact), false);
  assert.match(report(impact), /Stack dev is down\.\S* Its data is kept in \/srv\/data\. Start again: npm start$/);
});

test("deleted data is reported as deleted only if it is gone", () => {
  const impact = assess(node(false));
  assert.equal(isDestructive(impact), true);
  assert.match(report(impact), /is down.*\nThis data was deleted permanently:\n {2}- \/srv\/data\nStart/);
  assert.match(
    report(impact, () => true),
    /may not be down.*\nThe outcome for these resources is unknown:\n {2}- \/srv\/data still exists/,
  );
});

test("with a foreign resource, the report does not promise that data is kept", () => {
  const impact = assess(node(true), database);
  assert.deepEqual(impact.foreign, ["billing (aws:rds/instance:Instance)"]);
  assert.equal(isDestructive(impact), true);
  assert.match(report(impact), /unless it depends on one of the above:\n {2}- \/srv\/data/);
  assert.doesNotMatch(report(impact), /data is kept/);
});

test("a component as the parent does not make a resource harmless", () => {
  assert.equal(assess(resource("docker:index/container:Container", "cache")).foreign.length, 1);
  assert.deepEqual(assess(resource("aws:rds/instance:Instance", "orders-db")).unknown, [
    "Deleting orders-db (aws:rds/instance:Instance) may delete data.",
  ]);
});

test("providers, components and resources that were only read are not listed", () => {
  const provider = { ...database, type: "pulumi:providers:aws" };
  assert.equal(isDestructive(assess(provider, { ...database, custom: false }, { ...database, external: true })), false);
});

test("a retained node keeps running, with its data", () => {
  const impact = assess(node(false, {}, { retainOnDelete: true }));
  assert.equal(isDestructive(impact), false);
  assert.match(report(impact), /keep running unmanaged:\n {2}- orders-process .*\nNot deleted:\n {2}- \/srv\/data/);
  assert.doesNotMatch(report(impact), /is down/);
});

test("nothing is promised for a node on a different host, or one with deletedWith", () => {
  const elsewhere = [true, false].map((keepData) => assessDeletion([node(keepData)], () => false));
  for (const impact of [...elsewhere, assess(node(true, {}, { deletedWith: database.urn }))]) {
    assert.deepEqual([impact.deleted, impact.kept, impact.unknown.length], [[], [], 1]);
    assert.doesNotMatch(report(impact), /is down|is kept/);
  }
});

test("a deleted namespace deletes the retained claims in it, and no others", () => {
  const namespace = (name, options) =>
    resource("kubernetes:core/v1:Namespace", "orders-ns", { metadata: { name } }, options);
  const members = (options) => {
    const inputs = { metadata: { namespace: "shop", name: "orders" }, spec: { volumeClaimTemplates: [{}] } };
    return resource("kubernetes:apps/v1:StatefulSet", "orders-nodes", inputs, options);
  };
  const claims = "the PersistentVolumeClaims of StatefulSet shop/orders";
  for (const options of [{}, { retainOnDelete: true }]) {
    const { deleted, kept, unmanaged } = assess(namespace("shop", { parent: undefined }), members(options));
    assert.deepEqual([deleted[1]?.location, kept, unmanaged], [claims, [], []]);
  }
  assert.deepEqual(assess(namespace("sho"), members()).kept, [claims]);
  assert.deepEqual(assess(namespace("shop", { retainOnDelete: true }), members()).kept, [claims]);
});

test("backups are deleted with the bucket or directory that contains them", () => {
  const bucket = resource("aws:s3/bucket:Bucket", "archive", { bucket: "archive" });
  const toBucket = { enabled: true, storage: { type: "s3", bucket: "archive" } };
  assert.deepEqual(deletedBy(node(true, toBucket), bucket), ["S3 bucket archive (backups)", "S3 bucket archive"]);
  const inside = { enabled: true, storage: { path: "/srv/data/backups" } };
  assert.deepEqual(deletedBy(node(false, inside), password), ["/srv/data", "/srv/data/backups (backups)"]);
});

test("the generated backup password is listed if encrypted backups outlive the data", () => {
  const losesPassword = (...resources) => deletedBy(...resources).some((location) => location.includes("password"));
  assert.equal(losesPassword(node(false, { enabled: true }), password), true);
  assert.equal(losesPassword(node(true, { enabled: true }), password), false);
  assert.equal(losesPassword(node(false), password), false);
  assert.equal(losesPassword(node(false, { enabled: true, storage: { encryption: false } }), password), false);
  assert.equal(losesPassword(node(false, { enabled: true }), { ...password, inputs: { given: "derived" } }), false);
});

test("the summary of start says what stop would do", () => {
  const cases = [
    [[node(true)], "the data stays in /srv/data"],
    [[node(false)], "DELETES the data in /srv/data"],
    [[node(true), database], "may delete data, and lists it first"],
    [[node(false, {}, { retainOnDelete: true })], "leaves retained resources running"],
    [[node(false, {}, { protect: true })], "blocked while resources are protected"],
    [[], ""],
  ];
  for (const [resources, text] of cases)
    assert.equal(
      describeStop(resources, () => true),
      text,
    );
});
