/** Parses the metadata filter of a request. */
import { isMap } from "@quorumkit/schema/internal/kit/maps.ts";
import { compileFilter, FilterError } from "@quorumkit/schema/internal/workloads/vectors/filter.ts";
import { invalidFields } from "../../../http/error-handlers.ts";
import type { Filter } from "../types.ts";

/**
 * Returns null for a missing or empty filter.
 * @throws ApiProblem
 */
export function parseFilter(value: unknown, part: "body" | "query"): Filter | null {
  if (value === undefined || value === null || (isMap(value) && Object.keys(value).length === 0)) return null;
  try {
    return compileFilter(value);
  } catch (error) {
    throw error instanceof FilterError
      ? invalidFields([{ in: part, field: error.field, message: error.message }])
      : error;
  }
}
