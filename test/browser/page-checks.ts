/** Steps and checks that the tests of all panels share. */
import assert from "node:assert/strict";
import type { Page } from "playwright-core";
import type { WatchedPage } from "./browser.ts";

/** Markup, a script, a right-to-left override and a word that is wider than a phone. */
export const hostile = `"'></td><img src=x onerror=alert(1)><script>alert(2)</script>&amp;\u202e${"W".repeat(50)}`;

/** Returns JSON as the details dialog shows it. */
export function toShownJson(value: unknown): string {
  return JSON.stringify(value, null, 2).replaceAll("\u202e", "\\u202e");
}

/** Checks that no text became markup, that nothing is wider than a phone, and that the browser reported no problem. */
export async function assertInert({ page, problems }: WatchedPage): Promise<void> {
  assert.equal(await page.locator("img, body script").count(), 0);
  const size = page.viewportSize() ?? assert.fail();
  await page.setViewportSize({ width: 360, height: 780 });
  const overflows = `[document.documentElement, document.querySelector("dialog")].map((box) => box.scrollWidth - box.clientWidth)`;
  assert.deepEqual(await page.evaluate(overflows), [0, 0]);
  await page.setViewportSize(size);
  // The browser logs each rejected request.
  assert.deepEqual(
    problems.filter((problem) => !/status of 4\d\d/.test(problem)),
    [],
  );
}

/** Waits until an element has exactly this text. On timeout, reports the actual text. */
export async function expectText(page: Page, selector: string, text: string): Promise<void> {
  const target = page.locator(selector);
  // Playwright's selector parser fails on quotes in a pattern.
  const escaped = text.replaceAll(/\W/g, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`);
  const exact = new RegExp(`^${escaped}$`);
  try {
    await target.filter({ hasText: exact }).first().waitFor({ timeout: 20_000 });
  } catch (error) {
    const found = await target.allTextContents();
    throw new Error(`${selector} never shows ${JSON.stringify(text)} but ${JSON.stringify(found)}`, { cause: error });
  }
}

/** Waits until a field of the details dialog has exactly this value. */
export function expectDetail(page: Page, name: string, value: string): Promise<void> {
  return expectText(page, `dialog dt:text-is("${name}") + dd`, value);
}

export async function signIn(page: Page, credential: string): Promise<void> {
  await page.getByPlaceholder("API key or token").fill(credential);
  await page.keyboard.press("Enter");
  await page.getByRole("button", { name: "Sign out" }).waitFor();
}

/** Clicks a button that must ask for confirmation, and returns the question. */
export async function clickAndConfirm(
  page: Page,
  name: string,
  answer: "accept" | "dismiss" = "accept",
): Promise<string> {
  const question = page.waitForEvent("dialog").then(async (dialog) => {
    await dialog[answer]();
    return dialog.message();
  });
  await page.getByRole("button", { name }).click();
  return question;
}

/** Waits until a poll that starts after this call has been rendered. */
export async function waitForPoll(page: Page): Promise<void> {
  for (let polls = 0; polls < 2; polls += 1) await page.waitForRequest("**/api/v1/ready");
}
