/** Locates a worker's entry point. It has the extension of its caller: .ts in the repository, .js in the built package. */
export function workerUrl(pathWithoutExtension: string, callerUrl: string): URL {
  return new URL(pathWithoutExtension + (callerUrl.endsWith(".ts") ? ".ts" : ".js"), callerUrl);
}
