/** Restricts type-scoped credentials to their task types. Tasks of other types are invisible to them. */
import type { FastifyInstance, FastifyRequest } from "fastify";
import { ApiProblem } from "../../http/problem.ts";
import type { TaskReader } from "./task-reader.ts";

/** Returns the types that the caller may use. Empty means all types. */
export function getAllowedTypes({ holderLimits }: Pick<FastifyRequest, "holderLimits">): readonly string[] {
  // Undefined in an app without the node's request hooks.
  return (holderLimits as FastifyRequest["holderLimits"] | undefined)?.taskTypes ?? [];
}

/**
 * Returns the requested types, or the caller's allowed types if none were requested.
 * @throws ApiProblem `forbidden` if a requested type is not allowed
 */
export function resolveRequestedTypes(request: FastifyRequest, requested: readonly string[]): readonly string[] {
  const allowed = getAllowedTypes(request);
  if (requested.length === 0) return allowed;
  if (allowed.length === 0 || requested.every((type) => allowed.includes(type))) return requested;
  throw new ApiProblem("forbidden", `this credential is only for tasks of type ${allowed.join(" or ")}`);
}

/** Guards every route with a task id or a type in its path. */
export function enforceAllowedTypes(app: FastifyInstance, reader: TaskReader): void {
  app.addHook("preHandler", (request, _reply, done) => {
    const allowed = getAllowedTypes(request);
    const { id, type } = request.params as { id?: string; type?: string };
    if (type !== undefined) resolveRequestedTypes(request, [type]);
    if (allowed.length === 0 || id === undefined) {
      done();
      return;
    }
    reader.find(id).then((state) => {
      if (state !== null && allowed.includes(state.task.type)) done();
      else done(new ApiProblem("not-found", `there is no task ${id} of type ${allowed.join(" or ")}`));
    }, done);
  });
}
