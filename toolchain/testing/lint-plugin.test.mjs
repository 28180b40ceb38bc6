import assert from "node:assert/strict";
import { join } from "node:path";
import { describe, test } from "node:test";
import { RuleTester } from "oxlint/plugins-dev";
import { root } from "../installer/environment.mjs";
import plugin from "./lint-plugin.mjs";

/**
 * @param {string} file
 * @param {string} specifier
 * @returns {string[]} the rules that reject the import
 */
function violations(file, specifier) {
  const found = [];
  for (const [name, rule] of Object.entries(plugin.rules)) {
    const visitor = rule.create({ filename: join(root, file), report: () => found.push(name) });
    visitor.ImportDeclaration?.({ source: { value: specifier } });
  }
  return found;
}

for (const [file, specifier, ...expected] of [
  ["toolchain/image/a.ts", "../release/bundle.ts", "no-upward-import"],
  ["toolchain/installer/a.mjs", "../testing/tools.mjs", "no-upward-import", "no-test-import"],
  ["toolchain/release/a.ts", "../installer/cache.mjs"],
  ["node-runtime/store/a.ts", "../api/app.ts", "no-upward-import"],
  ["node-runtime/api/a.ts", "../store/testing/contract.ts", "no-test-import"],
  ["cli/a.ts", "../schema/version.ts", "no-relative-packages"],
  ["cli/a.ts", "@quorumkit/schema/internal/version.ts"],
  ["schema/a.ts", "@quorumkit/components", "no-undeclared-dependency"],
  ["schema/a.ts", "node:path"],
  ["toolchain/installer/a.mjs", "esbuild", "no-undeclared-dependency"],
  ["toolchain/release/a.ts", "esbuild"],
]) {
  test(`${file} ${expected.length > 0 ? "must not" : "may"} import ${specifier}`, () => {
    assert.deepEqual(violations(file, specifier), expected);
  });
}

RuleTester.describe = describe;
RuleTester.it = test;
const tester = new RuleTester({ languageOptions: { parserOptions: { lang: "ts" } } });

for (const [name, valid, invalid] of [
  [
    "no-literal-spread",
    ["[...[a, b].map(f)]", "[...(a ? [b] : [])]"],
    ["({ ...{ a, b } })", "[...[a, b], c]", "f(...([a, b] as const))"],
  ],
  [
    "no-packed-variables",
    ["const [a, b] = pair", "const [a] = [...set]", "[a, b] = [b, a]", "[this.a, this.b] = [1, this.a + 1]"],
    ["const [a, b] = [x, y]", "let [a, b] = [x, y] as const", "[a, b] = [[], 0]", "[a, b] = [b, 0]"],
  ],
  [
    "no-inline-error-message",
    ["e instanceof Error ? e.stack : String(e)"],
    ["e instanceof Error ? e.message : String(e)"],
  ],
]) {
  tester.run(name, plugin.rules[name], { valid, invalid: invalid.map((code) => ({ code, errors: 1 })) });
}
