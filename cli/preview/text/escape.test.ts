import assert from "node:assert/strict";
import { test } from "node:test";
import { cell, code, codeBlock, formatName, formatHtmlName, sentence, sanitize } from "./escape.ts";
import { parseMarkdown } from "./testing/read-markdown.ts";

test("strips colours, and escapes invisible and bidi control characters", () => {
  assert.equal(sanitize("\u001b[31mred\u001b[0m"), "red");
  assert.equal(sanitize("a\u202eb\u200bc\u{e0061}\u0007\ud800"), "a\\u202eb\\u200bc\\udb40\\udc61\\u0007\\ud800");
  assert.equal(sanitize("one\r\ntwo\u2028three\tfour"), "one two three four");
  assert.equal(sanitize("👩‍🚀 ❤️ می‌خواهم"), "👩‍🚀 ❤️ می‌خواهم");
});

test("truncates long text at a character boundary", () => {
  assert.equal(sanitize("abcdef", 6), "abcdef");
  assert.equal(sanitize("abcdefg", 6), "abcde…");
  assert.equal(sanitize("abcd🚀fg", 6), "abcd…");
});

const codes: [string, string][] = [
  ["api.port", "`api.port`"],
  ["a`b", "``a`b``"],
  ["```", "```` ``` ````"],
  ["`a", "`` `a ``"],
  [" a ", "`  a  `"],
  ["", "` `"],
  ["a\nb", "`a b`"],
];
for (const [text, expected] of codes) {
  test(`${JSON.stringify(text)} as code is ${expected}`, () => {
    assert.equal(code(text), expected);
    assert.equal(parseMarkdown(expected).html, `<p><code>${sanitize(text) || " "}</code></p>`);
  });
}

const sentences: [string, string][] = [
  ["Nodes restart, one at a time: it's safe.", "Nodes restart, one at a time: it's safe."],
  ["api.port: 8080 -> 8443 (rolling).", "`api.port`: 8080 -> 8443 (rolling)."],
  ["Run `pulumi up --stack dev`, or wait.", "Run `pulumi up --stack dev`, or wait."],
  ['"@octocat" closes #1 and !1!', '"`@octocat`" closes `#1` and `!1`!'],
  ["/close", "`/close`"],
  ["1. first", "`1`. first"],
  ["- item", "`-` item"],
  ["GH-1 www.example.com", "`GH-1` `www.example.com`"],
  ["`a``b` c`d", "`a` `b` ``c`d``"],
  ["\u001b[1m    <b>*bold*</b>", "`<b>*bold*</b>`"],
  ["节点将重启，一次一个。🚀", "节点将重启，一次一个。🚀"],
  [" \n ", ""],
];
for (const [text, expected] of sentences) {
  test(`the sentence ${JSON.stringify(text)}`, () => {
    assert.equal(sentence(text), expected);
  });
}

test("formats names as code unless they are plain words", () => {
  assert.deepEqual(
    ["prod-us-west", "a_b", "@octocat"].map((name) => formatName(name)),
    ["prod-us-west", "`a_b`", "`@octocat`"],
  );
  assert.equal(formatHtmlName("prod-1"), "prod-1");
  assert.equal(formatHtmlName("</summary>&"), "<code>&lt;/summary&gt;&amp;</code>");
});

test("a code block ends at its own fence, and has no line that GitLab executes", () => {
  const text = "a\n````\n/close\n  b";
  const block = codeBlock(text);
  assert.equal(parseMarkdown(block).html, `<pre><code class="language-text">${text}\n</code></pre>`);
  assert.deepEqual(block.split("\n"), ["  `````text", "  a", "  ````", "  /close", "    b", "  `````"]);
});

test("a pipe never ends a cell, regardless of preceding backslashes", () => {
  const shown = ["|", "\\\\|", "a||b", "\\\\\\\\|\\"].map((text) => {
    const { html } = parseMarkdown(`| a |\n| - |\n| ${cell(code(text))} |`);
    return /<td><code>(.*)<\/code><\/td>/.exec(html)?.[1];
  });
  assert.deepEqual(shown, ["|", "\\\\|", "a||b", "\\\\\\\\|\\"]);
});
