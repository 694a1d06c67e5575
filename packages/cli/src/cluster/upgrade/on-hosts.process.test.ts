/** An upgrade of members under a real systemd. */
import { expect, it, onTestFinished } from "vitest";
import { HostsLab, labObstacle } from "@aether/cloud/internal/testing/hosts/lab";
import type { StatusView } from "../cluster/status.ts";
import { exit } from "../../base/terminal/failure.ts";
import { operatorIn } from "../../testing/hosts-operator.ts";
import { makeTestBundle } from "../../testing/releases.ts";

const obstacle = labObstacle();
const skipped = obstacle === null ? "" : ` (skipped: ${obstacle})`;

it.skipIf(obstacle !== null)(
  `machines keep the new version when their service starts again${skipped}`,
  { timeout: 600_000 },
  async () => {
    const lab = await HostsLab.open([{ name: "alpha" }, { name: "beta" }]);
    onTestFinished(() => lab.close());
    const next = await makeTestBundle(lab.folder, "91.0.0", { withNode: true });
    const operator = operatorIn(lab, "rack", 1, ['address = "alpha.lab"', 'address = "beta.lab"']);
    onTestFinished(() => operator.dispose());
    const members = async () =>
      (await operator.json<StatusView>("cluster", "status")).members.map((one) => `${one.version} ${one.duty}`);
    const slowly = { timeout: 120_000, interval: 1_000 };
    const made = await operator.bootstrap();
    expect(made.code, made.stderr).toBe(exit.done);
    const scaled = await operator.run("cluster", "scale", "--nodes", "2", "--timeout", "10m");
    expect(scaled.code, scaled.stderr).toBe(exit.done);
    expect(await lab.on("alpha", "systemctl cat aetherd")).toContain("--join /etc/aether/join.json");

    const ended = await operator.run("cluster", "upgrade", "--yes", "--to", next.file);
    expect(ended.code, ended.stderr).toBe(exit.done);
    for (const name of ["alpha", "beta"]) await lab.on(name, "systemctl restart aetherd");
    await expect.poll(members, slowly).toEqual(["91.0.0 on-duty", "91.0.0 on-duty"]);
    const started = await lab.on("alpha", "xargs -0 </proc/$(systemctl show -P MainPID aetherd)/cmdline");
    expect(started).toMatch(/^\/var\/lib\/aether\/data\/releases\/91\.0\.0\S+\/bin\/node /);
  },
);
