/** The options that select tags: which ones expire, and which ones are immutable. */
import * as z from "zod";
import { duration } from "../../kit/duration.ts";
import { matching } from "../../kit/matching.ts";
import { option, section } from "../../kit/option.ts";
import { requiredRepositoryPatterns } from "../../kit/string-formats.ts";

const tagPatterns = () =>
  z.array(matching(/^[\w*][\w.*-]{0,127}$/, "a tag, in which * matches any characters, for example pr-*")).max(256);

const selector = (example: string) => ({
  repositories: option(requiredRepositoryPatterns(), {
    description: "The repositories that the rule applies to: names, or prefixes followed by `*`.",
    apply: "hot",
    impact: "list",
    example: ["team-a/*"],
  }),
  tags: option(tagPatterns().min(1), {
    description: "The tags that the rule applies to. `*` matches any characters.",
    apply: "hot",
    impact: "list",
    example: [example],
  }),
  except: option(tagPatterns().optional(), {
    description: "Tags that the rule does not apply to, although they match `tags`.",
    apply: "hot",
    impact: "list",
    example: ["latest"],
  }),
});

export const immutableTags = section(
  { title: "Immutable tags", description: "Tags that cannot be moved or deleted, and that never expire." },
  selector("v*"),
);

export const tagRetention = section(
  {
    title: "Tag retention rule",
    description: "A tag that matches a rule expires, unless a `keep_` option of any matching rule keeps it.",
  },
  {
    ...selector("pr-*"),
    keepLast: option(z.int().min(1).max(1_000_000).optional(), {
      description: "Keeps this number of the most recently pushed matching tags in each repository.",
      unit: "tags",
      apply: "hot",
      impact: "list",
      example: 10,
    }),
    keepPushedWithin: option(duration({ min: "1s", max: "36500d" }).optional(), {
      description: "Keeps the tags that were pushed or moved within this time.",
      apply: "hot",
      impact: "list",
      example: "14d",
    }),
    keepPulledWithin: option(duration({ min: "1s", max: "36500d" }).optional(), {
      description: "Keeps the tags whose manifest was pulled or pushed within this time.",
      apply: "hot",
      impact: "list",
      example: "30d",
    }),
  },
);

export type TagSelector = z.output<typeof immutableTags>;
export type TagRule = z.output<typeof tagRetention>;

export function hasKeepOption({ keepLast, keepPushedWithin, keepPulledWithin }: TagRule): boolean {
  return (keepLast ?? keepPushedWithin ?? keepPulledWithin) !== undefined;
}
