import assert from "node:assert/strict";
import { test } from "node:test";
import { requireOrigin } from "./origins.ts";

const ask = (origin: string | undefined, holder: string | null = null) => {
  requireOrigin({ headers: { host: "models.example.com", ...(origin === undefined ? {} : { origin }) }, holder }, []);
};

test("programs, pages of this gateway and of this machine may ask, and whoever shows a credential", () => {
  const own = ["https://models.example.com", "http://localhost:3000", "http://127.0.0.1:5173", "http://[::1]:80"];
  for (const origin of [undefined, ...own, "app://obsidian.md", "tauri://localhost", "file://"]) {
    assert.doesNotThrow(() => {
      ask(origin);
    }, origin);
  }
  assert.doesNotThrow(() => {
    ask("https://elsewhere.example", "Support");
  });
});

test("pages of other sites are refused, whatever their origin looks like", () => {
  for (const origin of [
    "https://elsewhere.example",
    "null",
    "http://localhost.example.com",
    "",
    "https://models.example.com:444",
  ]) {
    assert.throws(
      () => {
        ask(origin);
      },
      { code: "forbidden" },
      origin,
    );
  }
});
