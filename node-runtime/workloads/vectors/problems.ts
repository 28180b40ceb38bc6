/** The error codes of the `vectors` workload. They are stable, and clients may switch on them. */
import { invalidFields } from "../../http/error-handlers.ts";
import { ApiProblem, createProblemFactory } from "../../http/problem.ts";

export const problemCodes = {
  "collection-not-found": { status: 404, title: "The collection does not exist" },
  "collection-exists": { status: 409, title: "The collection already exists" },
  "collection-aliased": { status: 409, title: "An alias points to the collection" },
  "collection-incomplete": { status: 409, title: "The import of the collection has not finished" },
  "embedding-failed": { status: 502, title: "The embedding endpoint failed" },
  "index-unavailable": { status: 503, title: "The search index is unavailable" },
  "insufficient-storage": { status: 507, title: "The node cannot store more" },
};

export const vectorProblem = createProblemFactory(problemCodes);

export function collectionNotFound(name: string): ApiProblem {
  const detail = `collection ${JSON.stringify(name)} does not exist; create it with POST /api/v1/collections`;
  return vectorProblem("collection-not-found", detail);
}

export function collectionExists(name: string, fix?: string): ApiProblem {
  const detail = `a collection or alias named ${JSON.stringify(name)} already exists`;
  return vectorProblem("collection-exists", fix === undefined ? detail : `${detail}; ${fix}`);
}

export function collectionDeleted(name: string): ApiProblem {
  return vectorProblem("collection-not-found", `collection ${name} was deleted during the request`);
}

export function documentNotFound(collection: string, id: string): ApiProblem {
  return new ApiProblem("not-found", `collection ${collection} has no document ${JSON.stringify(id)}`);
}

/** Returns the same problem with a new detail and further members. */
export function reviseProblem(problem: ApiProblem, detail: string, members: object = {}): ApiProblem {
  return problem.withDetail(detail, { members: { ...problem.members, ...members }, cause: problem });
}

/** @param field a dotted path in the request body */
export function invalidBody(field: string, message: string): ApiProblem {
  return invalidFields([{ in: "body", field, message }]);
}

export function tooManyResults(subject: string, maxResults: number): ApiProblem {
  return invalidBody("", `${subject} is more than vectors.search.max_results (${maxResults})`);
}

export function searchTimedOut(): ApiProblem {
  return new ApiProblem(
    "deadline-exceeded",
    "the search did not finish within vectors.search.timeout (for a list: api.request_timeout)",
  );
}

export function indexUnavailable(detail: string): ApiProblem {
  return vectorProblem("index-unavailable", detail, { headers: { "retry-after": "1" } });
}
