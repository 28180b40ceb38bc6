/**
 * `node write.ts --image NAME --version V --known FILE --system DIR --into DIR`: writes an image's SBOM under `into`, as
 * `usr/share/sbom/quorumkit-<last part of NAME>.cdx.json`. It merges the `known` inventory with the Debian packages in the
 * root `system`. Runs during the image build. The output is reproducible: the serial number is derived from the content, and
 * the timestamp from SOURCE_DATE_EPOCH.
 */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { readStatusFolder } from "../debian-packages.ts";
import type { Inventory } from "./cyclonedx.ts";
import { describeDebian, formatBom } from "./document.ts";

const { values } = parseArgs({
  options: {
    image: { type: "string", default: "" },
    version: { type: "string", default: "" },
    known: { type: "string", default: "" },
    system: { type: "string", default: "" },
    into: { type: "string", default: "" },
  },
});
const known = JSON.parse(readFileSync(values.known, "utf8")) as Inventory;
const release = readFileSync(join(values.system, "usr/lib/os-release"), "utf8");
const bom = formatBom({
  image: { name: values.image, version: values.version },
  time: new Date(Number(process.env["SOURCE_DATE_EPOCH"]) * 1000),
  inventories: [known, describeDebian(release, readStatusFolder(values.system))],
});
const folder = join(values.into, "usr/share/sbom");
mkdirSync(folder, { recursive: true });
writeFileSync(join(folder, `quorumkit-${values.image.split("/").at(-1) ?? ""}.cdx.json`), bom);
