import assert from "node:assert/strict";
import { test } from "node:test";
import { parsePackages } from "../debian-packages.ts";
import { listSchemaProblems } from "../../testing/cyclonedx-schema.ts";
import { parseLicenses, packageUrl, type Bom, type Inventory } from "./cyclonedx.ts";
import { describeDebian, mergeInventories, formatBom } from "./document.ts";

const status = `Package: libc6
Status: install ok installed
Architecture: amd64
Source: glibc
Version: 2.36-9+deb12u14
Description: the C library

Package: util-linux
Status: install ok installed
Architecture: amd64
Source: util-linux (2.38.1-5)
Version: 1:2.38.1-5+b1

Package: perl
Status: deinstall ok config-files
Architecture: amd64
Version: 5.36
`;

const release = 'PRETTY_NAME="Debian GNU/Linux 12 (bookworm)"\nID=debian\nVERSION_ID="12"\n';

const program: Inventory = {
  components: [
    { type: "application", "bom-ref": "program", name: "program", version: "1.0.0", ...parseLicenses("Apache-2.0") },
    {
      type: "library",
      "bom-ref": "library",
      name: "library",
      version: "2.0.0",
      ...parseLicenses("MIT OR Apache-2.0"),
      purl: packageUrl("npm", "@scope/library", "2.0.0"),
    },
    { type: "library", "bom-ref": "other", name: "other", version: "3", ...parseLicenses("see the file LICENSE") },
  ],
  dependencies: [{ ref: "program", dependsOn: ["library", "other"] }],
};

function document(inventories = [program, describeDebian(release, parsePackages(status))]): string {
  return formatBom({ image: { name: "quorumkit/node", version: "0.1.0" }, time: new Date(0), inventories });
}

test("the SBOM is valid CycloneDX", () => {
  assert.deepEqual(listSchemaProblems(JSON.parse(document())), []);
  assert.notDeepEqual(listSchemaProblems({ ...(JSON.parse(document()) as Bom), components: [{ name: "x" }] }), []);
});

test("the output does not depend on inventory order; a different inventory gets a different serial number", () => {
  const debian = describeDebian(release, parsePackages(status));
  const { serialNumber } = JSON.parse(document()) as Bom;
  assert.equal(document(), document());
  assert.equal(document([debian, program]), document([program, debian]));
  assert.match(serialNumber, /^urn:uuid:[0-9a-f]{8}-[0-9a-f]{4}-8[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/);
  assert.notEqual((JSON.parse(document([debian])) as Bom).serialNumber, serialNumber);
});

test("the image depends on the top-level components", () => {
  const { dependencies } = JSON.parse(document()) as Bom;
  assert.deepEqual(dependencies.find(({ ref }) => ref === "quorumkit/node:0.1.0")?.dependsOn, [
    "os:debian-12",
    "program",
  ]);
});

test("lists the installed Debian packages, each with its source package", () => {
  const { components } = describeDebian(release, parsePackages(status));
  assert.deepEqual(
    components.map(({ purl }) => purl),
    [
      undefined,
      "pkg:deb/debian/libc6@2.36-9%2Bdeb12u14?arch=amd64&distro=debian-12&upstream=glibc",
      "pkg:deb/debian/util-linux@1:2.38.1-5%2Bb1?arch=amd64&distro=debian-12&upstream=util-linux%402.38.1-5",
    ],
  );
});

test("lists a component once if several inventories have it", () => {
  assert.equal(mergeInventories([program, program]).components.length, 3);
  assert.equal(mergeInventories([program, program]).dependencies.length, 1);
});
