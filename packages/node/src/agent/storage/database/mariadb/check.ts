/** Starts restored data, and has mariadb-check read every table. */
import { embed } from "@aether/core/internal/kernel/programs/embed";
import type { Engine } from "../engine.ts";
import { listFileOptions, listServerOptions, readOutput } from "./programs.ts";

const script = embed(import.meta.url, "./check.sh");

export const drill: NonNullable<Engine["drill"]> = {
  startProbe: (stage) => stage.exec(["sh", "-c", "PATH=$PATH:/usr/sbin; command -v mariadbd && command -v mariadb-check"]),
  async check(stage) {
    const options = listServerOptions(stage);
    const execution = await stage.exec(["sh", "-c", script, "sh", stage.folder.inside, ...listFileOptions(options), ...options]);
    execution.stdin.end();
    await readOutput(stage, execution);
  },
};
