/** Validation rules for token providers. */
import type { SharedConfig } from "../sections.ts";
import { type Rule, violationIf } from "./rule.ts";

export const tokenRules: readonly Rule<SharedConfig>[] = [
  {
    id: "jwt-provider-needs-a-public-key",
    severity: "error",
    description: "A JWT provider of RS256 has one place that its public key comes from, and one of HS256 has none.",
    reads: ["security.auth.providers"],
    check: ({ security: { auth } }) =>
      auth.providers.flatMap((provider, index) => {
        if (provider.type !== "jwt") return [];
        const given = [provider.publicKeyFile, provider.jwksUrl].filter((source) => source !== undefined).length;
        if (given === (provider.algorithm === "RS256" ? 1 : 0)) return [];
        return [
          {
            path: `security.auth.providers.${index}.publicKeyFile`,
            message: `a jwt provider of ${provider.algorithm} has ${given} sources of public keys`,
            want:
              provider.algorithm === "RS256" ? "public_key_file or jwks_url" : "neither public_key_file nor jwks_url",
          },
        ];
      }),
    counterexample: { security: { auth: { providers: [{ type: "jwt", algorithm: "RS256" }] } } },
  },
  {
    id: "jwt-provider-needs-secret",
    severity: "error",
    description: "A JWT provider of HS256 has a secret to check signatures with.",
    reads: ["security.auth.providers"],
    check: ({ security: { auth } }) =>
      auth.providers.flatMap((provider, index) =>
        violationIf(provider.type === "jwt" && provider.algorithm === "HS256" && provider.secret === undefined, {
          path: `security.auth.providers.${index}.secret`,
          message: "a jwt provider needs a secret to check signatures with",
          want: "a random secret of at least 32 bytes",
        }),
      ),
    counterexample: { security: { auth: { providers: [{ type: "jwt" }] } } },
  },
  {
    id: "jwt-secret-at-least-32-bytes",
    severity: "error",
    description:
      "The secret of HS256 signatures has at least 32 bytes (RFC 7518, section 3.2); a shorter one can be guessed.",
    reads: ["security.auth.providers"],
    check: ({ security: { auth } }) =>
      auth.providers.flatMap((provider, index) =>
        violationIf(
          provider.type === "jwt" &&
            provider.secret !== undefined &&
            new TextEncoder().encode(provider.secret).length < 32,
          {
            path: `security.auth.providers.${index}.secret`,
            message: "the secret of a jwt provider must have at least 32 bytes",
            want: "a random secret of at least 32 bytes",
          },
        ),
      ),
    counterexample: { security: { auth: { providers: [{ type: "jwt", secret: "too-short" }] } } },
  },
  {
    id: "jwt-provider-needs-an-audience",
    severity: "warning",
    description:
      "A JWT provider with public keys names an audience or an issuer; without them it takes tokens made for other services.",
    reads: ["security.auth.providers"],
    check: ({ security: { auth } }) =>
      auth.providers.flatMap((provider, index) =>
        violationIf(
          provider.type === "jwt" &&
            (provider.jwksUrl ?? provider.publicKeyFile) !== undefined &&
            (provider.audience ?? provider.issuer) === undefined,
          {
            path: `security.auth.providers.${index}.audience`,
            message: "tokens that were made for other services, and signed with the same keys, open this API",
            want: "the audience that tokens for this cluster name, or at least their issuer",
          },
        ),
      ),
    counterexample: {
      security: {
        auth: { providers: [{ type: "jwt", algorithm: "RS256", jwks_url: "https://login.example.com/keys" }] },
      },
    },
  },
];
