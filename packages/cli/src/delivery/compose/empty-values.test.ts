/** `${NAME:-}` makes a key optional. oracle.process.test.ts compares the same keys with Compose. */
import { expect, it } from "vitest";
import type { Invocation } from "../../base/terminal/command.ts";
import { importProject } from "./load.ts";
import { emptyValues } from "./testing/empty-values.ts";
import { projectWith } from "./testing/folder.ts";

const projectOf = (keys: string) => ({
  "compose.yaml": `services:\n  web: { image: web, ${keys} }\nsecrets: { token: { file: token } }\n`,
  token: "hush",
  Dockerfile: "",
});

function convert(files: Readonly<Record<string, string>>) {
  const { text, notes } = importProject({ args: { file: projectWith(files) }, texts: () => [] } as unknown as Invocation, {});
  return { text, messages: notes.map(({ message }) => message) };
}

it.each(emptyValues)("%s is the same as without the empty value", (keys, without) => {
  expect(convert(projectOf(keys))).toEqual(convert(projectOf(without)));
});

it("a secret with an empty target is at its usual path", () => {
  expect(convert(projectOf('secrets: [{ source: token, target: "${E:-}" }]')).text).toContain('path = "/run/secrets/token"');
});

it("an empty driver of a volume is the usual one", () => {
  const project = (keys: string) => ({
    "compose.yaml": `services: { web: { image: web, volumes: [data:/a] } }\nvolumes: { data: { ${keys} } }`,
  });
  expect(convert(project('driver: "${E:-}"'))).toEqual(convert(project("")));
});

it("an empty value of an override file removes the earlier one", () => {
  const files = { ...projectOf("runtime: runsc"), "compose.override.yaml": 'services: { web: { runtime: "${E:-}" } }' };
  expect(convert(files)).toEqual(convert(projectOf("")));
});

it("an empty variable stays, also under the name of a key", () => {
  expect(convert(projectOf('environment: { driver: "${E:-}" }')).text).toContain('driver = ""');
});

it.each([
  ['ports: [{ target: 80, published: 8080, host_ip: "${IP}" }]', "services.web.ports.host_ip is empty, and IP is not set"],
  ['ulimits: { nofile: "${FILES:-}" }', "services.web.ulimits.nofile is empty"],
  ['ulimits: { nofile: { soft: 1, hard: "${FILES}" } }', "services.web.ulimits.nofile.hard is empty, and FILES is not set"],
  ['volumes: ["${DATA}:/data"]', "services.web.volumes is no SOURCE:TARGET, and DATA is not set"],
  ['user: "${UID}:${GID}"', /services.web.user uses a variable that is not set\s+set UID .*set GID /s],
  ['group_add: ["${GROUP}"]', /1 fault.*services.web.group_add uses a variable that is not set\s+set GROUP /s],
  ['read_only: "${LOCKED:-}"', "services.web.read_only must be true or false"],
])("%s is refused with its key", (keys, message) => {
  expect(() => convert(projectOf(keys))).toThrow(message);
});
