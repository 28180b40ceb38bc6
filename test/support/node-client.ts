/** A test client for a node's API. */
import assert from "node:assert/strict";

export interface Readiness {
  ready: boolean;
  node_id: string;
  reasons: string[];
  config: { checksum: string; generation: number; last_reload: { ok: boolean; error?: string } | null };
}

export interface NodeClient {
  ready: () => Promise<Readiness>;
  put: (key: string, value: unknown) => Promise<void>;
  get: (key: string) => Promise<unknown>;
  /** Submits a task and returns its id. */
  submit: (payload: unknown) => Promise<string>;
  task: (id: string) => Promise<{ id: string; status: string; payload: unknown }>;
}

/**
 * @param address for example `http://127.0.0.1:8080`
 * @param token a credential that the node accepts
 */
export function createNodeClient(address: string, token: string): NodeClient {
  const request = async <Body>(method: string, path: string, body?: unknown): Promise<Body> => {
    const response = await fetch(`${address}${path}`, {
      method,
      headers: {
        authorization: `Bearer ${token}`,
        ...(body === undefined ? {} : { "content-type": "application/json" }),
      },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    });
    const text = await response.text();
    assert.ok(response.ok || path === "/api/v1/ready", `${method} ${path}: ${response.status} ${text}`);
    return JSON.parse(text) as Body;
  };
  return {
    ready: () => request("GET", "/api/v1/ready"),
    put: async (key, value) => {
      await request("PUT", `/api/v1/kv/${key}`, value);
    },
    get: async (key) => (await request<{ value: unknown }>("GET", `/api/v1/kv/${key}`)).value,
    submit: async (payload) => (await request<{ id: string }>("POST", "/api/v1/tasks", { type: "test", payload })).id,
    task: (id) => request("GET", `/api/v1/tasks/${id}`),
  };
}
