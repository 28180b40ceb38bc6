/** Exchanges the password of a configured user for a token that the first HS256 provider accepts. */
import { createHmac, randomBytes } from "node:crypto";
import { Worker } from "node:worker_threads";
import type { NodeConfig } from "@quorumkit/schema";
import { OnDemandWorker, WorkerClient } from "../../common/worker-rpc.ts";
import { workerUrl } from "../../common/worker-url.ts";
import type { Store } from "../../store/store.ts";
import { ApiProblem } from "../problem.ts";
import type { PasswordApi } from "./password-worker.ts";
import { KnownAddresses } from "./known-addresses.ts";
import { LoginLimits, tooManyLogins } from "./login-limits.ts";
import { toRateLimitKey } from "./rate-limits.ts";
import { type LoginToken, signToken } from "./tokens/login-token.ts";

const workerFile = workerUrl("./password-worker", import.meta.url);

const idleMilliseconds = 30_000;

function startWorker(): WorkerClient<PasswordApi> {
  const worker = new Worker(workerFile, { name: "passwords", resourceLimits: { maxYoungGenerationSizeMb: 4 } });
  worker.unref();
  return new WorkerClient(worker);
}

/** Checks passwords in a worker thread that runs only while there are logins. */
class PasswordThread extends OnDemandWorker<PasswordApi> {
  /** @throws if the thread fails */
  check(password: string, hash: string): Promise<boolean> {
    return this.call("checkPassword", password, hash);
  }
}

interface LoginAttempt {
  username: string;
  password: string;
  address: string;
}

interface LoginDeps {
  security: () => NodeConfig["security"];
  store: Pick<Store, "get" | "txn">;
  nodes: () => number;
  now: () => number;
}

/** Maximum number of attempts that wait for the thread. Further attempts are rejected immediately. */
const queueLimit = 16;

export class Login {
  readonly #security: () => NodeConfig["security"];
  readonly #now: () => number;
  readonly #thread: Pick<PasswordThread, "check" | "pending" | "close">;
  readonly #limits: LoginLimits;
  readonly #addresses: KnownAddresses;
  readonly #secret = randomBytes(32);

  constructor(
    { security, store, nodes, now }: LoginDeps,
    thread: Pick<PasswordThread, "check" | "pending" | "close"> = new PasswordThread(startWorker, idleMilliseconds),
  ) {
    this.#security = security;
    this.#now = now;
    this.#thread = thread;
    this.#limits = new LoginLimits(nodes);
    this.#addresses = new KnownAddresses(store);
  }

  /** Whether a user has this name. Other names are not logged, because people type passwords into that field. */
  isUser(username: string): boolean {
    return this.#security().users.some((user) => user.username === username);
  }

  /**
   * An unknown user gets the same latency and response as a wrong password.
   * @throws ApiProblem `login-refused`, `too-many-requests`, or `not-found` if login is not configured
   */
  async logIn({ username, password, address }: LoginAttempt): Promise<LoginToken> {
    const { users, auth } = this.#security();
    const provider = auth.providers.find(
      (candidate) => candidate.type === "jwt" && candidate.algorithm === "HS256" && candidate.secret !== undefined,
    );
    const [first] = users;
    if (first === undefined || provider?.type !== "jwt") {
      const detail =
        "password login is not configured: it requires security.users and an HS256 jwt provider with a secret";
      throw new ApiProblem("not-found", detail);
    }
    if (this.#thread.pending >= queueLimit) throw tooManyLogins(0);
    const { secret = "" } = provider;
    const source = { username, address: toRateLimitKey(address) };
    const refund = await this.#limits.count(
      {
        username,
        address,
        isUser: this.isUser(username),
        isKnownAddress: () => this.#addresses.has(source, secret),
      },
      this.#now(),
    );
    const digest = createHmac("sha256", this.#secret).update(username).digest();
    const user = users.find((candidate) => candidate.username === username);
    const checked = user ?? users[digest.readUInt32BE(0) % users.length] ?? first;
    const matches = await this.#thread.check(password, checked.passwordHash);
    if (user === undefined || !matches) {
      const hint =
        Buffer.byteLength(password) > 72
          ? "; passwords longer than 72 bytes require a scrypt hash instead of bcrypt"
          : "";
      throw new ApiProblem("login-refused", `incorrect user name or password${hint}`);
    }
    refund();
    // Not awaited: without a quorum it would be slow, and the user only needs the token.
    void this.#addresses.add(source, secret);
    return signToken(user, provider, this.#now());
  }

  close(): Promise<void> {
    return this.#thread.close();
  }
}
