import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { emptyValues } from "./testing/empty-values.ts";
import { projectWith } from "./testing/folder.ts";
import { hasOracle, readByAether, readByCompose } from "./testing/oracle.ts";

interface Case {
  readonly files: Readonly<Record<string, string>>;
  readonly overrides?: readonly string[];
  readonly envFiles?: readonly string[];
  readonly profiles?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

const variables = `
services:
  web:
    image: "web:\${TAG:-latest}"
    env_file: [first.env, { path: second.env }, { path: lost.env, required: false }]
    environment:
      - FORMS=$A \${A} \${UNSET} \${EMPTY:-d} \${EMPTY-d} \${A:+y} \${UNSET+y} \${UNSET:-\${B:-z}} $$A $$$A 5$
      - PROJECT=\${COMPOSE_PROJECT_NAME}
      - B
      - UNSET
      - OWN=a=b
`;
const envFiles = {
  ".env": "A=from-file\nB=\"$A and more\" # note\nEMPTY=\nexport TAG='1.$4'\n",
  "prod.env": "A=prod\n",
  "first.env": "OWN=lost\nFIRST=$B\nBOTH=1\n",
  "second.env": "BOTH=2-${FIRST}\n",
};

const profiles = `
services:
  web: { image: web }
  debug: { image: debug, profiles: [dev, test] }
  seed: { image: seed, profiles: [once] }
`;

const withEmptyValues = emptyValues.map(([keys], at) => `  web${at}: { image: web, ${keys} }`);

const cases: Readonly<Record<string, Case>> = {
  "empty values": { files: { "compose.yaml": `services:\n${withEmptyValues.join("\n")}` } },
  variables: { files: { "compose.yaml": variables, ...envFiles } },
  "the shell's variables": { files: { "compose.yaml": `name: My-$A\n${variables}`, ...envFiles }, env: { A: "shell" } },
  "another env file": { files: { "compose.yaml": variables, ...envFiles }, envFiles: ["prod.env"] },
  "the rarer forms of env files": {
    files: {
      "compose.yaml": `
services:
  web:
    image: web
    environment: { OWN: own }
    env_file: [usual.env, { path: raw.env, format: raw }]
`,
      ".env": "A=1\nx.y-z=2\n",
      "usual.env": String.raw`discovery.type=single-node
my-name : yaml
LINES="one
two $A"
SINGLE='one
it\'s $A'
ESCAPES="a\tb\\c\$A\"\v\0101\q"
NEEDED=${"$"}{A:?}
FROM_SERVICE=$OWN
HASH=a#b # c
`,
      "raw.env": '# note\n  RAW="$A" # kept \nA\nUNSET\n',
    },
  },
  "several documents": {
    files: {
      "compose.yaml": "services:\n  web: { image: web, user: a, expose: [1] }\n---\nservices:\n  web: { user: b, expose: [2] }\n",
    },
  },
  "no profile": { files: { "compose.yaml": profiles } },
  "a profile": { files: { "compose.yaml": profiles }, profiles: ["test"], env: { COMPOSE_PROFILES: "once" } },
  "profiles of .env": { files: { "compose.yaml": profiles, ".env": "COMPOSE_PROFILES=once,dev" } },
  "scalars and anchors": {
    files: {
      "compose.yaml": `
x-base: &base { image: base, restart: always, environment: &env { A: 1 } }
x-other: &other { restart: "no", user: other }
services:
  web:
    <<: [*base, *other]
    environment: { <<: *env, B: yes, C: True, D: 1.10, E: 010, F: 0x1f, G: "010", H: 1_000, I: 12:30, J: 9007199254740993, K: Grüße }
    command: |
      one
      two
  worker: *base
`,
    },
  },
  "short forms": {
    files: {
      "compose.yaml": String.raw`
services:
  web:
    build: { context: ./web, args: [A=1], target: app }
    entrypoint: /start "a b" 'c "d"' e\ f "g\"h" i''j ""
    command: serve --now && echo lost
    ports: [3000, "8080:80", "53:53/udp", "127.0.0.1:81:81", "127.0.0.1::82", "[::1]:83:83", "90-91:190-191", "70-71", "60-69:6", 22:22]
    expose: [5432, 53/udp]
    volumes: [data:/data, "./a:/a/:ro", "../b:/b:rw,cached", "~/c:/c", "/srv:/srv:Z", /anonymous, { type: bind, source: d, target: /d }]
    devices: [/dev/a, "/dev/b:/dev/c", "/dev/d:/dev/e:r"]
    tmpfs: /run
    sysctls: [net.core.somaxconn=9]
    labels: [a=b]
    healthcheck: { test: curl -f localhost || exit 1, interval: 1m30s }
    depends_on: [db]
    secrets: [key, { source: key, target: /etc/key }]
  db: { build: db }
volumes: { data: }
secrets: { key: { file: ./key } }
`,
    },
  },
  "an override file": {
    files: {
      "compose.yaml": `
services:
  web:
    image: web
    user: app
    command: [serve, --old]
    environment: { A: 1, B: 1, C: 1, D: 1 }
    ports: ["80:80", "81:81"]
    volumes: [./a:/a, ./b:/b]
    cap_add: [KILL]
    expose: [1]
    tmpfs: /a
    healthcheck: { test: [CMD, old], retries: 3 }
  gone: { image: gone }
`,
      "ci/prod.yaml": `
services:
  web:
    user:
    command: serve
    environment: { B: 2, C: !reset null, D: }
    ports: ["80:80", "82:81"]
    volumes: [./c:/b]
    cap_add: [KILL, CHOWN]
    expose: !override [2]
    tmpfs: !reset []
    healthcheck: { test: [CMD, new] }
  gone: !reset null
  added: { image: added }
`,
    },
    overrides: ["ci/prod.yaml"],
  },
  "extends and include": {
    files: {
      "compose.yaml": `
include: [db/compose.yaml]
services:
  web: { extends: { file: common/base.yaml, service: app }, environment: { B: web }, ports: ["81:81"] }
  worker: { extends: web, command: work }
`,
      "common/base.yaml": `
services:
  root: { image: app, volumes: [./conf:/conf] }
  app: { extends: root, environment: [A=base, B=base], ports: ["80:80"] }
`,
      "db/compose.yaml": "services:\n  db: { image: 'db:${TAG}-${OWN}', volumes: [./init:/init] }",
      "db/.env": "TAG=inner\nOWN=inner",
      ".env": "TAG=outer",
    },
  },
};

describe.skipIf(!hasOracle)("a project is read as by docker-compose config", () => {
  it.each(Object.entries(cases))(
    "%s",
    (_name, { files, overrides = [], envFiles: named = [], profiles: chosen = [], env = {} }) => {
      const folder = projectWith(files);
      const inFolder = (name: string) => join(folder, name);
      const request = { files: ["compose.yaml", ...overrides].map(inFolder), envFiles: named.map(inFolder), profiles: chosen };
      expect(readByAether(request, env)).toEqual(readByCompose(request, env));
    },
  );
});
