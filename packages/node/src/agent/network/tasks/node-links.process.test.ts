/** Processes and taps on a real router, in namespaces of the test's own. Containers have their story in containers.process.test.ts. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it, onTestFinished } from "vitest";
import { canMakeUnified } from "../../workloads/runtime/cgroups.ts";
import { runTool } from "../../workloads/runtime/tool.ts";
import { has } from "../../workloads/runtime/vm/testing/guests.ts";
import { canMakeSite } from "../testing/site.ts";

const stories = join(import.meta.dirname, "testing/stories.ts");

async function runStory(name: string): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), "aether-links-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const script = 'mkdir -p /run/netns; mount -t tmpfs tmpfs /run/netns; exec "$@"';
  await runTool("unshare", ["--net", "--mount", "sh", "-ec", script, "sh", process.execPath, stories, name, folder]);
}

describe.skipIf(!canMakeSite || !has("busybox"))("the links of tasks", { timeout: 120_000 }, () => {
  it.skipIf(!canMakeUnified())("a running process is adopted, and reaches one with an interface, which no outsider does", () =>
    runStory("processes"),
  );

  it.skipIf(!has("qemu-system-x86_64"))("a tap moves to the router while QEMU has it open, and its guest gets a lease", () =>
    runStory("tap"),
  );
});
