/** Converts V8's sampling profiles to pprof's format. Load it lazily. */
import type { HeapProfiler, Profiler, Runtime } from "node:inspector";
import { promisify } from "node:util";
import { gzip } from "node:zlib";
import { type FunctionInput, type LocationInput, Profile, StringTable } from "pprof-format";

type ValueType = readonly [type: string, unit: string];

class ProfileBuilder {
  readonly #strings = new StringTable();
  readonly #ids = new Map<string, number>();
  readonly #functions: FunctionInput[] = [];
  readonly #locations: LocationInput[] = [];
  readonly #samples: { locationId: number[]; value: number[] }[] = [];

  /** Returns the stack of a call, leaf first, as pprof orders it. */
  push({ functionName, url, lineNumber, columnNumber }: Runtime.CallFrame, callers: readonly number[]): number[] {
    const key = JSON.stringify([functionName, url, lineNumber, columnNumber]);
    let id = this.#ids.get(key);
    if (id === undefined) {
      id = this.#ids.size + 1;
      this.#ids.set(key, id);
      const line = lineNumber + 1;
      // pprof merges functions by name, and treats parentheses as a parameter list.
      const label = functionName.replace(/^\((.*)\)$/, "[$1]") || `[anonymous ${url.split("/").at(-1) ?? ""}:${line}]`;
      this.#functions.push({
        id,
        name: this.#strings.dedup(label),
        filename: this.#strings.dedup(url),
        startLine: line,
      });
      this.#locations.push({ id, mappingId: 1, line: [{ functionId: id, line }] });
    }
    return [id, ...callers];
  }

  addSample(locationId: number[], value: number[]): void {
    this.#samples.push({ locationId, value });
  }

  async encode(types: readonly ValueType[], seconds: number): Promise<Buffer> {
    const profile = new Profile({
      sampleType: types.map(([type, unit]) => ({ type: this.#strings.dedup(type), unit: this.#strings.dedup(unit) })),
      sample: this.#samples,
      // Without a mapping that has symbols, pprof searches for a binary.
      mapping: [
        {
          id: 1,
          filename: this.#strings.dedup("quorumkit-node"),
          hasFunctions: true,
          hasFilenames: true,
          hasLineNumbers: true,
        },
      ],
      location: this.#locations,
      function: this.#functions,
      stringTable: this.#strings,
      timeNanos: BigInt(Math.round(Date.now() - seconds * 1_000)) * 1_000_000n,
      durationNanos: Math.round(seconds * 1e9),
    });
    return promisify(gzip)(await profile.encodeAsync());
  }
}

/** Like Go's CPU profiles, the result omits idle time. */
export function encodeCpuProfile({ nodes, samples = [], startTime, endTime }: Profiler.Profile): Promise<Buffer> {
  const builder = new ProfileBuilder();
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const nanosecondsPerSample = ((endTime - startTime) * 1_000) / Math.max(1, samples.length);
  const visit = ({ children = [] }: Profiler.ProfileNode, callers: readonly number[]): void => {
    for (const node of children.flatMap((id) => byId.get(id) ?? [])) {
      if (node.callFrame.functionName === "(idle)") continue;
      const stack = builder.push(node.callFrame, callers);
      const { hitCount = 0 } = node;
      if (hitCount > 0) builder.addSample(stack, [hitCount, Math.round(hitCount * nanosecondsPerSample)]);
      visit(node, stack);
    }
  };
  if (nodes[0] !== undefined) visit(nodes[0], []);
  const types: ValueType[] = [
    ["samples", "count"],
    ["cpu", "nanoseconds"],
  ];
  return builder.encode(types, (endTime - startTime) / 1e6);
}

export function encodeHeapProfile({ head }: HeapProfiler.SamplingHeapProfile, seconds: number): Promise<Buffer> {
  const builder = new ProfileBuilder();
  const visit = ({ children }: HeapProfiler.SamplingHeapProfileNode, callers: readonly number[]): void => {
    for (const node of children) {
      const stack = builder.push(node.callFrame, callers);
      if (node.selfSize > 0) builder.addSample(stack, [Math.round(node.selfSize)]);
      visit(node, stack);
    }
  };
  visit(head, []);
  return builder.encode([["inuse_space", "bytes"]], seconds);
}
