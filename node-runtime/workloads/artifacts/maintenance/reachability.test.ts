import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { findUnreachable, type RepositoryState } from "./reachability.ts";

const day = 86_400_000;

/** A manifest refers only to earlier ones and to blobs, as with real digests. */
const repository = fc
  .tuple(
    fc.array(
      fc.record({
        children: fc.array(fc.nat(), { maxLength: 2 }),
        blobs: fc.array(fc.nat(5), { maxLength: 2 }),
        subject: fc.option(fc.nat(12), { freq: 2 }),
        attachedTo: fc.option(fc.nat(12), { freq: 2 }),
        kind: fc.constantFrom("plain", "plain", "orphaned", "version", "version", "tagged", "protected"),
      }),
      { maxLength: 12 },
    ),
    fc.record({ keepVersions: fc.integer({ min: 1, max: 3 }), maxAge: fc.constant("5d") }, { requiredKeys: [] }),
  )
  .map(([specs, retention]): RepositoryState => {
    const ofKind = (...kinds: string[]) => specs.flatMap(({ kind }, index) => (kinds.includes(kind) ? [index] : []));
    const manifests = new Map(
      specs.map(({ children, blobs, subject, kind }, index) => {
        const references = new Set([
          ...(index === 0 ? [] : children.map((child) => `m${child % index}`)),
          ...blobs.map((blob) => `b${blob}`),
        ]);
        return [
          `m${index}`,
          {
            references: [...references],
            subject: subject === null ? undefined : `m${subject}`,
            orphaned: kind === "orphaned" || undefined,
          },
        ];
      }),
    );
    const digests = [...manifests.keys(), ...Array.from({ length: 6 }, (_, blob) => `b${blob}`)];
    return {
      manifests,
      retention,
      attachments: specs.flatMap(({ attachedTo }, index) =>
        attachedTo === null ? [] : [{ digest: `m${index}`, subject: `m${attachedTo}` }],
      ),
      tagged: new Set(ofKind("tagged").map((index) => `m${index}`)),
      versions: ofKind("version", "tagged").map((index) => ({ digest: `m${index}`, createdAt: index * day })),
      links: new Map(digests.map((digest) => [digest, ofKind("protected").some((index) => digest === `m${index}`)])),
    };
  });

test("after any number of the planned deletions, every remaining manifest is complete", () => {
  fc.assert(
    fc.property(repository, (state) => {
      const { manifests, links } = findUnreachable(state, 12 * day);
      const remaining = new Map(state.manifests);
      for (const digest of manifests) {
        const { subject = "" } = remaining.get(digest) ?? {};
        assert.ok(!state.tagged.has(digest) && state.links.get(digest) === false);
        assert.ok(!state.manifests.has(subject) || manifests.includes(subject), "a referrer stays with its subject");
        for (const attachment of state.attachments.filter((each) => each.digest === digest)) {
          const isAbandoned = !state.manifests.has(attachment.subject) && state.manifests.get(digest)?.orphaned;
          assert.ok(
            isAbandoned === true || manifests.includes(attachment.subject),
            "a signature stays with its subject",
          );
        }
        remaining.delete(digest);
        for (const { references } of remaining.values()) assert.ok(!references.includes(digest));
      }
      const needed = [...remaining].flatMap(([digest, { references }]) => [digest, ...references]);
      assert.deepEqual(
        links,
        [...state.links.keys()].filter((digest) => !needed.includes(digest)),
      );
    }),
  );
});

test("a version expires if it exceeds either limit, and never without a policy", () => {
  const digests = ["a", "b", "c", "d"];
  const expired = (retention: RepositoryState["retention"]): string[] =>
    findUnreachable(
      {
        manifests: new Map(digests.map((digest) => [digest, { references: [] }])),
        versions: digests.map((digest, index) => ({ digest, createdAt: index * day })),
        tagged: new Set(["a"]),
        attachments: [],
        links: new Map(),
        retention,
      },
      3 * day,
    ).manifests;
  assert.deepEqual(expired({}), []);
  assert.deepEqual(expired({ keepVersions: 2 }), ["b"]);
  assert.deepEqual(expired({ keepVersions: 3, maxAge: "12h" }), ["b", "c"]);
});
