import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { listTerms, toFilters } from "./filters.ts";

test("a range's terms match exactly the numbers in it", () => {
  const number = fc.oneof(
    fc.integer({ min: -3, max: 3 }),
    fc.double({ noNaN: true, noDefaultInfinity: true }),
    fc.constant(-0),
  );
  const bound = fc.record({ operator: fc.constantFrom("<", "<=", ">", ">="), value: number });
  const property = fc.property(number, fc.array(bound, { minLength: 1, maxLength: 2 }), (n, bounds) => {
    const wanted = toFilters({ operator: "range", field: "n", bounds }).value_text_array?.values ?? [];
    const expected = bounds.every(
      ({ operator, value }) => ({ "<": n < value, "<=": n <= value, ">": n > value, ">=": n >= value })[operator],
    );
    assert.equal(
      listTerms({ n }).some((term) => wanted.includes(term)),
      expected,
    );
    assert.ok(!listTerms({ other: n, n: String(n) }).some((term) => wanted.includes(term)));
  });
  fc.assert(property, { seed: 1, numRuns: 1_000 });
});
