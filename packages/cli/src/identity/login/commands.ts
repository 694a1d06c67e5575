import type { CommandSpec } from "../../base/terminal/command.ts";
import { tableAndJson, texts, timeout, yes } from "../../base/terminal/flags.ts";

export const loginCommands: readonly CommandSpec[] = [
  {
    path: ["login"],
    summary: "Log in at your organisation's provider, or as a CI job",
    about:
      "The first time, use the line that an operator gave you (`aether operator oidc show` prints it). " +
      "A login lasts at most 12 hours. For jobs, see docs/guides/identity/pipelines.md.",
    examples: [
      { line: "aether login 10.0.0.1:7401 --pin 0f1e2d3c4b5a69788796a5b4c3d2e1f0", about: "the first time" },
      { line: "aether login", about: "again" },
      { line: "aether login --device --tenant shop", about: "with a browser elsewhere, for one tenant" },
    ],
    args: [{ name: "address", about: "HOST:PORT of members (default: those of the context)", optional: true, many: true }],
    flags: [
      { name: "pin", kind: "text", placeholder: "PIN", many: true, about: "identifies the cluster's CA; needed the first time" },
      { name: "ci", kind: "switch", about: "with the token of this job of GitHub Actions, GitLab or Forgejo" },
      { name: "rule", kind: "text", placeholder: "NAME", about: "with --ci: the trust rule that admits the job" },
      { name: "device", kind: "switch", about: "show a code for a browser elsewhere (default without a display)" },
      { name: "browser", kind: "switch", about: "use a browser on this computer" },
      { name: "port", kind: "integer", placeholder: "N", about: "where the browser returns to (default: any free port)" },
      {
        name: "role",
        kind: "text",
        placeholder: "ROLE",
        about: "operator or viewer, if your groups have both",
        completion: ["operator", "viewer"],
      },
      { name: "tenant", kind: "text", placeholder: "TENANT", about: "if your groups have roles in several" },
      { name: "app", kind: "text", placeholder: "NAME", about: "if your groups have access to different applications" },
      { name: "name", kind: "text", placeholder: "NAME", about: "of a new context (default CLUSTER, or login@CLUSTER if taken)" },
      timeout("how long to wait for you (default 10m), or with --ci to try (1m)"),
    ],
    outputs: tableAndJson,
    load: () => import("./login.ts"),
  },
  {
    path: ["operator", "logout"],
    summary: "End this computer's login, and delete its key",
    examples: [{ line: "aether operator logout", about: "your other computers stay logged in" }],
    args: [],
    flags: [],
    outputs: tableAndJson,
    load: () => import("./logout.ts"),
  },
  {
    path: ["operator", "oidc", "set"],
    summary: "Let people log in at an OpenID Connect provider",
    about:
      "Register a public client with the redirect URI http://127.0.0.1/callback first. " +
      "The command replaces all earlier settings, and ends the logins whose grant is gone.",
    examples: [
      {
        line: "aether operator oidc set --client-id aether --issuer https://id.example.org --grant operator=platform --grant viewer=staff",
        about: "",
      },
    ],
    args: [],
    flags: [
      { name: "issuer", kind: "text", placeholder: "URL", required: true, about: "exactly as the provider states it" },
      { name: "client-id", kind: "text", placeholder: "ID", required: true, about: "the client at the provider" },
      { name: "client-secret", kind: "text", placeholder: "REFERENCE", about: "if it needs one: '${secrets:aether-login/NAME}'" },
      texts("grant", "ROLE=GROUP", "or ROLE@TENANT=GROUP, or ROLE,app:NAME=GROUP; the first that fits a person counts"),
      { name: "ca", kind: "text", placeholder: "FILE", about: "the provider's own CA, PEM", completion: "file" },
      { name: "name-claim", kind: "text", placeholder: "CLAIM", about: "default email, which must be verified" },
      { name: "groups-claim", kind: "text", placeholder: "CLAIM", about: "default groups; or a path, realm_access.roles" },
      texts("scope", "SCOPE", "besides openid (default email, profile, and groups if listed)"),
      { name: "lifetime", kind: "duration", placeholder: "TIME", about: "of a login, 5s to 12h (default 12h)" },
      { name: "dashboard", kind: "switch", about: "people log in on the dashboard too; members keep its port open" },
      { name: "force", kind: "switch", about: "save it although a check fails" },
    ],
    outputs: tableAndJson,
    load: () => import("./oidc.ts").then(({ set }) => ({ run: set })),
  },
  {
    path: ["operator", "oidc", "show"],
    summary: "Show the provider, its grants, and the line that people log in with",
    examples: [{ line: "aether operator oidc show", about: "" }],
    args: [],
    flags: [],
    outputs: tableAndJson,
    load: () => import("./oidc.ts").then(({ show }) => ({ run: show })),
  },
  {
    path: ["operator", "oidc", "check"],
    summary: "Check that a member can work with the provider",
    examples: [{ line: "aether operator oidc check --endpoint 10.0.0.2:7401", about: "from that member" }],
    args: [],
    flags: [],
    outputs: tableAndJson,
    load: () => import("./oidc.ts").then(({ check }) => ({ run: check })),
  },
  {
    path: ["operator", "oidc", "remove"],
    summary: "Remove the provider, and end all logins",
    examples: [{ line: "aether operator oidc remove", about: "access files go on working" }],
    args: [],
    flags: [yes],
    outputs: tableAndJson,
    load: () => import("./oidc.ts").then(({ remove }) => ({ run: remove })),
  },
];
