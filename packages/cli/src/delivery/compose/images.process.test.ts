/** `aether import compose` reads images from a real registry, from an archive, and from a build. */
import { chmodSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { hasRegistry, pushArchive, startRegistry } from "@aether/node/internal/testing/image-registry";
import { parse } from "smol-toml";
import { expect, it, onTestFinished } from "vitest";
import type { Invocation } from "../../base/terminal/command.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { saveImage } from "../../testing/image-archive.ts";
import { run } from "./import.ts";
import { projectWith } from "./testing/folder.ts";

it.skipIf(!hasRegistry())("each image's settings reach the blueprint, and an image that cannot be read is named", async () => {
  const folder = projectWith({ engine: '#!/bin/sh\ncase $1 in save) cp "${0%/*}/app.tar" "${2#--output=}";; esac\n' });
  chmodSync(join(folder, "engine"), 0o755);
  saveImage(join(folder, "app.tar"), "arm64", {
    ExposedPorts: { "3000/tcp": {} },
    Volumes: { "/data": {} },
    StopSignal: "SIGINT",
    Healthcheck: { Test: ["CMD-SHELL", "exit 0"] },
  });
  const registry = await startRegistry(folder);
  onTestFinished(() => registry.close());
  const { single } = await pushArchive(registry, "app", join(folder, "app.tar"));
  const services = {
    index: { image: `${registry.host}/app` },
    manifest: { image: `${registry.host}/app@${single}` },
    archive: { image: "app", "x-aether": { image: "./app.tar" } },
    built: { build: "." },
    absent: { image: `${registry.host}/absent` },
  };
  writeFileSync(join(folder, "compose.yaml"), JSON.stringify({ services }));
  const call = { args: { file: folder }, output: "table", text: () => undefined, texts: () => [], switched: () => false };
  const printed: string[] = [];
  const print = (text: string) => void printed.push(text);
  const env = { AETHER_BUILD_ENGINE: join(folder, "engine"), PATH: process.env["PATH"], HOME: folder };

  await run(call as unknown as Invocation, { env, home: folder, out: print, err: print } as unknown as Shell);

  const read = {
    ports: [{ to: 3000 }],
    volumes: [{ path: "/data" }],
    stop: { signal: "SIGINT" },
    readiness: { command: "exit 0" },
  };
  const onArm = { ...read, processors: ["arm64"] };
  expect(parse(readFileSync(join(folder, "blueprint.toml"), "utf8"))).toMatchObject({
    services: [onArm, onArm, onArm, read, { name: "absent", require_volumes: true }],
  });
  expect(printed.join("")).toMatch(/absent: the image's .* are not read: the registry has no such image/);
});
