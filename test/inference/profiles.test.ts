/** The openai client, through a node, against the wire formats of other servers. */
import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { test } from "node:test";
import OpenAI from "openai";
import { type ProfileName, profiles } from "../support/mock-ollama/profiles.ts";
import { MockOllama } from "../support/mock-ollama/server.ts";
import { until } from "../support/until.ts";
import { Gateway, stateTimeout } from "./gateway.ts";

const messages = [{ role: "user" as const, content: "hi" }];
const reason = "The prompt has more than 4096 tokens.";

const listedFields: Readonly<Record<ProfileName, object>> = {
  vllm: { max_model_len: 4_096 },
  sglang: { max_model_len: 4_096 },
  "llama.cpp": { meta: { n_ctx_train: 4_096 } },
  litellm: { max_input_tokens: 4_096 },
};

test("OpenAI-compatible servers", async (t) => {
  const servers = await Promise.all(
    (Object.keys(profiles) as ProfileName[]).map(async (profile) => {
      const model = `${profile}:latest`;
      const mock = await MockOllama.start({ profile, models: [{ name: model }], tokens: 2 });
      t.after(() => mock.refuse());
      return { profile, model, mock, name: profile.replace(".", "-") };
    }),
  );
  const backends = servers.map(({ name, mock }) => ({ name, url: mock.url, api: "openai" }));
  const gateway = await Gateway.start(t, {
    mocks: {},
    servers: Object.fromEntries(backends.map(({ name, url }) => [name, url])),
    inference: { backends },
  });
  const openai = new OpenAI({ baseURL: `${gateway.url}/v1`, apiKey: "unused", maxRetries: 0 });

  for (const { profile, model, mock, name } of servers) {
    await t.test(profile, async () => {
      const stream = async (options = {}) => {
        const chunks = await openai.chat.completions.create({ model, messages, stream: true, ...options });
        return (await Readable.from(chunks).toArray()) as OpenAI.ChatCompletionChunk[];
      };
      const entry = { id: model, object: "model", created: 0, owned_by: "library", ...listedFields[profile] };
      assert.deepEqual(await openai.models.retrieve(model), entry);

      const chunks = await stream();
      assert.equal(chunks.map(({ choices }) => choices[0]?.delta.content ?? "").join(""), " t0 t1");
      assert.equal(chunks.at(-1)?.choices[0]?.finish_reason, "stop", "the usage record is hidden");
      assert.equal((await stream({ stream_options: { include_usage: true } })).at(-1)?.usage?.completion_tokens, 2);
      await assert.rejects(openai.images.generate({ model, prompt: "a" }), { code: "route_not_supported" });

      const code = profile === "litellm" ? "400" : 400;
      for (const afterTokens of [undefined, 0, 1]) {
        mock.set({
          faults: [
            { kind: "error", status: 400, message: reason, ...(afterTokens === undefined ? {} : { afterTokens }) },
          ],
        });
        await assert.rejects(stream(), (error: InstanceType<typeof OpenAI.APIError>) => {
          assert.equal(error.status, afterTokens === 1 ? undefined : 400);
          // SGLang's error response is flat, and the client only reads nested ones.
          if (profile !== "sglang" || afterTokens !== undefined)
            assert.deepEqual([error.code, error.message.endsWith(reason)], [code, true]);
          return true;
        });
      }
      assert.equal((await gateway.backend(`node-1/${name}`)).breaker, "closed");

      mock.set({ faults: [{ kind: "error", afterTokens: 1 }] });
      await assert.rejects(stream(), { code: "stream_cut", message: /^the model server's response was interrupted/ });
    });
  }
});

test("a backend's compatibility options apply without a restart", async (t) => {
  const gateway = await Gateway.start(t, { mocks: { a: {} } });
  const mock = gateway.mock("a");
  const strict = { name: "a", url: mock.url, stream_usage: false, output_limit_field: "max_completion_tokens" };
  await gateway.reconfigure({ backends: [strict], limits: { max_output_tokens: 5 } });
  const request = { model: "tiny", messages, stream: true };
  const sent = await until("the options apply", stateTimeout, async () => {
    assert.match(await (await gateway.send("/v1/chat/completions", request)).text(), /\[DONE\]/);
    const seen = mock.recorder.received.findLast(({ path }) => path === "/v1/chat/completions");
    return JSON.stringify(seen?.body).includes("stream_options") ? undefined : seen?.body;
  });
  assert.deepEqual(sent, { ...request, max_completion_tokens: 5 });
});
