import assert from "node:assert/strict";
import { test } from "node:test";
import { type ActionOutcome, type AdmittedAction, Reconciler, RefusedError } from "./reconciler.ts";

class TestReconciler extends Reconciler<null, string> {
  readonly calls: string[] = [];
  guardError: Error | undefined;

  async run(dryRun: boolean, signal?: AbortSignal): Promise<ActionOutcome | undefined> {
    return (await this.reconcile({ dryRun, signal })).outcome;
  }

  protected observe(): Promise<null> {
    return Promise.resolve(null);
  }

  protected plan(): string {
    return "restart";
  }

  protected admit(): Promise<AdmittedAction> {
    if (this.guardError !== undefined) return Promise.reject(this.guardError);
    const note = (call: string) => Promise.resolve(void this.calls.push(call));
    return Promise.resolve({
      run: () => note("run").then(() => Promise.reject(new Error("it failed"))),
      release: () => note("release"),
    });
  }

  protected record(_action: string, { status }: ActionOutcome): void {
    this.calls.push(status);
  }
}

test("no action starts in a dry run or after an abort", async () => {
  const reconciler = new TestReconciler(() => 0);
  await reconciler.run(true);
  await reconciler.run(false, AbortSignal.abort());
  assert.deepEqual(reconciler.calls, []);
});

test("concurrent rounds run one action, which releases its guards even if it fails", async () => {
  const reconciler = new TestReconciler(() => 0);
  await Promise.all([reconciler.run(false), reconciler.run(false)]);
  assert.deepEqual([reconciler.calls, reconciler.running], [["run", "release", "failed"], null]);
});

test("an action does not run if a guard rejects it or fails", async () => {
  const reconciler = new TestReconciler(() => 0);
  reconciler.guardError = new RefusedError("quorum", "no quorum");
  assert.deepEqual(await reconciler.run(false), { status: "refused", reason: "quorum", detail: "no quorum" });
  reconciler.guardError = new Error("the journal is read-only");
  await assert.rejects(reconciler.run(false), /read-only/);
  assert.deepEqual([reconciler.calls, reconciler.running], [["refused"], null]);
});
