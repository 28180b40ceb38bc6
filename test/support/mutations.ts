/** Inputs for fuzzing a parser. */
import fc from "fast-check";
import { fillers } from "../overload/generator.ts";

/** Valid input with a few pieces replaced by random bytes or JSON punctuation. */
export function mutatedBytes(valid: fc.Arbitrary<Buffer>): fc.Arbitrary<Buffer> {
  const punctuation = fc.constantFrom(...Buffer.from('{}[],:"\\ ')).map((byte) => Uint8Array.of(byte));
  const edit = fc.tuple(fc.noBias(fc.nat()), fc.nat(3), fc.oneof(punctuation, fc.uint8Array({ maxLength: 3 })));
  return fc.tuple(valid, fc.array(edit, { maxLength: 3 })).map(([original, edits]) =>
    edits.reduce((bytes, [position, removed, inserted]) => {
      const at = position % (bytes.length + 1);
      return Buffer.concat([bytes.subarray(0, at), inserted, bytes.subarray(at + removed)]);
    }, original),
  );
}

/** Also replaces one value of a valid JSON text with an arbitrary or an expensive one. */
export function mutatedJson(text: string): fc.Arbitrary<Buffer> {
  const expensive = fc.constantFrom(...Object.values(fillers).map((fill) => fill(50_000)));
  const countValues = text.split(/[,[{]/).length;
  const replaced = fc.tuple(fc.nat(countValues), fc.oneof(fc.json(), expensive)).map(([position, value]) => {
    let at = 0;
    const marked = JSON.stringify(JSON.parse(text), (_key, old: unknown) => (at++ === position ? "<replaced>" : old));
    return Buffer.from(marked.replace('"<replaced>"', () => value));
  });
  return fc.oneof(replaced, mutatedBytes(fc.constant(Buffer.from(text))));
}

/** Asserts that a parser either accepts an input, or rejects it with a short message of its own error type. */
export function fuzz(
  inputs: fc.Arbitrary<Buffer>,
  parse: (input: Buffer) => unknown,
  type: abstract new (...args: never[]) => Error,
): void {
  const isHandled = (input: Buffer): void => {
    try {
      parse(input);
    } catch (error) {
      if (!(error instanceof type) || error.message.length > 4_000 || error.message.includes("call stack")) throw error;
    }
  };
  fc.assert(fc.property(inputs, isHandled), { numRuns: Number(process.env["FUZZ_RUNS"] ?? 400) });
}
