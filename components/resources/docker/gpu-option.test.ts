import assert from "node:assert/strict";
import { test } from "node:test";
import { gpuOption } from "./container.ts";

test("formats GPU requests as Docker's command line does", () => {
  assert.equal(gpuOption({ driver: "nvidia", devices: { count: 2 } }), "driver=nvidia,count=2");
  assert.equal(gpuOption({ driver: "nvidia", devices: { ids: ["0", "GPU-1"] } }), 'driver=nvidia,"device=0,GPU-1"');
});
