/** Options shared by all targets: how long `pulumi up` waits, and what a destroy keeps. */
import * as z from "zod";
import { duration } from "../kit/duration.ts";
import { option, type TargetKind } from "../kit/option.ts";
import { weakens } from "../kit/impact.ts";
import { disabled } from "../kit/triggers.ts";

/** `subject` completes the sentence "How long `pulumi up` waits for … to become ready". */
export const startTimeout = (defaultValue: string, subject: string) =>
  option(duration({ min: "5s", max: "15m" }).default(defaultValue), {
    description: `How long \`pulumi up\` waits for ${subject} to become ready. The timeout restarts whenever a restore, a migration or a copy makes progress.`,
    apply: "hot",
    impact: "none",
  });

export const stopTimeout = () =>
  option(duration({ min: "1s", max: "10m" }).default("30s"), {
    description: "How long a node may take to shut down before it is killed.",
    apply: "hot",
    impact: "none",
  });

/** `subject` completes the sentence "Keeps … when the stack is destroyed". */
export const keepData = (subject: string, decides: readonly TargetKind[] = []) =>
  option(z.boolean().default(true), {
    description: `Keeps ${subject} when the stack is destroyed.`,
    apply: "hot",
    impact: weakens(disabled, "the protection against deletion"),
    decides,
  });
