/** Validation rules for token providers. */
import type { SharedConfig } from "../sections.ts";
import { checkEach, type Rule, type Violation, violationIf } from "./rule.ts";

type JwtProvider = Extract<SharedConfig["security"]["auth"]["providers"][number], { type: "jwt" }>;

function eachJwtProvider(check: (provider: JwtProvider) => Violation[]): Rule<SharedConfig>["check"] {
  return ({ security: { auth } }) =>
    checkEach("security.auth.providers", auth.providers, (provider) => provider.type === "jwt" && check(provider));
}

export const tokenRules: readonly Rule<SharedConfig>[] = [
  {
    id: "jwt-provider-needs-a-public-key",
    severity: "error",
    description:
      "An RS256 JWT provider must have exactly one source of public keys, and an HS256 provider must have none.",
    reads: ["security.auth.providers"],
    check: eachJwtProvider((provider) => {
      const given = [provider.publicKeyFile, provider.jwksUrl].filter((source) => source !== undefined).length;
      return violationIf(given !== (provider.algorithm === "RS256" ? 1 : 0), {
        path: "publicKeyFile",
        message: `an ${provider.algorithm} jwt provider cannot have ${given} public key ${given === 1 ? "source" : "sources"}`,
        want:
          provider.algorithm === "RS256"
            ? "either public_key_file or jwks_url"
            : "neither public_key_file nor jwks_url",
      });
    }),
    counterexample: { security: { auth: { providers: [{ type: "jwt", algorithm: "RS256" }] } } },
  },
  {
    id: "jwt-provider-needs-secret",
    severity: "error",
    description: "An HS256 JWT provider requires a secret to verify signatures.",
    reads: ["security.auth.providers"],
    check: eachJwtProvider((provider) =>
      violationIf(provider.algorithm === "HS256" && provider.secret === undefined, {
        path: "secret",
        message: "a jwt provider requires a secret to verify signatures",
        want: "a random secret of at least 32 bytes",
      }),
    ),
    counterexample: { security: { auth: { providers: [{ type: "jwt" }] } } },
  },
  {
    id: "jwt-secret-at-least-32-bytes",
    severity: "error",
    description:
      "An HS256 secret must have at least 32 bytes (RFC 7518, section 3.2), because a shorter one can be guessed.",
    reads: ["security.auth.providers"],
    check: eachJwtProvider((provider) =>
      violationIf(provider.secret !== undefined && Buffer.byteLength(provider.secret) < 32, {
        path: "secret",
        message: "the secret of a jwt provider must have at least 32 bytes",
        want: "a random secret of at least 32 bytes",
      }),
    ),
    counterexample: { security: { auth: { providers: [{ type: "jwt", secret: "too-short" }] } } },
  },
  {
    id: "jwt-provider-needs-an-audience",
    severity: "warning",
    description:
      "A JWT provider with public keys should set audience or issuer. Otherwise it accepts tokens that were issued for other services.",
    reads: ["security.auth.providers"],
    check: eachJwtProvider((provider) =>
      violationIf(
        (provider.jwksUrl ?? provider.publicKeyFile) !== undefined &&
          (provider.audience ?? provider.issuer) === undefined,
        {
          path: "audience",
          message: "this API accepts tokens that were issued for other services and signed with the same keys",
          want: "the audience of the tokens for this cluster, or at least their issuer",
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
