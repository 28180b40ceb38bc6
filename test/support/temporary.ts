/** Temporary folders that are removed after the test. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";

/** Creates a disposable folder under /tmp. */
export function temporaryFolder(): { path: string; [Symbol.dispose](): void } {
  const path = mkdtempSync(join(tmpdir(), "quorumkit-test-"));
  return {
    path,
    [Symbol.dispose]() {
      rmSync(path, { recursive: true, force: true });
    },
  };
}

/** Creates a folder that is removed after the test, and returns its path. */
export function folderFor(t: Pick<TestContext, "after">): string {
  const folder = temporaryFolder();
  t.after(() => {
    folder[Symbol.dispose]();
  });
  return folder.path;
}

/** Lets a script call helpers that expect a test: their cleanups run when the stack is disposed. */
export function toCleanupScope(stack: AsyncDisposableStack): Pick<TestContext, "after"> {
  return {
    after: (work) => {
      stack.defer(work as () => Promise<void>);
    },
  };
}
