import assert from "node:assert/strict";
import { test } from "node:test";
import { requireOrigin } from "./cors.ts";

const checkOrigin = (origin: string | undefined, holder: string | null = null) => {
  requireOrigin({ headers: { host: "models.example.com", ...(origin === undefined ? {} : { origin }) }, holder }, []);
};

test("allows desktop apps, same-origin and localhost pages, and authenticated requests", () => {
  const own = ["https://models.example.com", "http://localhost:3000", "http://127.0.0.1:5173", "http://[::1]:80"];
  for (const origin of [
    undefined,
    ...own,
    "http://0.0.0.0:3000",
    "app://obsidian.md",
    "tauri://localhost",
    "file://",
  ]) {
    assert.doesNotThrow(() => {
      checkOrigin(origin);
    }, origin);
  }
  assert.doesNotThrow(() => {
    checkOrigin("https://elsewhere.example", "Support");
  });
});

test("rejects pages of other sites, including lookalike origins", () => {
  for (const origin of [
    "https://elsewhere.example",
    "null",
    "http://0.0.0.0.example.com",
    "http://localhost.example.com",
    "",
    "https://models.example.com:444",
  ]) {
    assert.throws(
      () => {
        checkOrigin(origin);
      },
      { code: "forbidden" },
      origin,
    );
  }
});
