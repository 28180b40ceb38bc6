/** LiteLLM's proxy (PyPI). */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { stringify } from "yaml";
import { providePython } from "../../support/toolchain.ts";

const requirements = join(import.meta.dirname, "litellm-requirements.txt");

/**
 * Returns the command line, with one worker.
 * @param directory for its config
 * @param upstreams ports of the model servers
 */
export async function litellmCommand(
  directory: string,
  { port, upstreams }: { port: number; upstreams: readonly number[] },
): Promise<string[]> {
  const config = {
    model_list: upstreams.map((upstream) => ({
      model_name: "mock",
      litellm_params: { model: "openai/mock", api_base: `http://127.0.0.1:${upstream}/v1`, api_key: "none" },
    })),
    router_settings: { num_retries: 2 },
    litellm_settings: { telemetry: false },
  };
  const file = join(directory, "litellm.yaml");
  await writeFile(file, stringify(config));
  // The scripts in bin/ hard-code the folder they were installed in, so import the module instead.
  const start = ["-c", "from litellm import run_server; run_server()"];
  const listen = ["--host", "127.0.0.1", "--port", String(port), "--num_workers", "1", "--telemetry", "False"];
  return [await providePython(requirements), ...start, "--config", file, ...listen];
}

/** No outbound requests, no request logging and no API key, like the other targets. */
export const litellmEnvironment = {
  LITELLM_DANGEROUSLY_PERMIT_WEAK_OR_UNSET_MASTER_KEY: "true",
  LITELLM_LOCAL_MODEL_COST_MAP: "True",
  LITELLM_MODE: "PRODUCTION",
  LITELLM_LOG: "ERROR",
};
