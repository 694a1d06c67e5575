/** Pools, tenants and their people, volumes and a rebalance, on a real cluster of three members with agents. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { ArtifactShown } from "@aether/core/internal/workloads/artifact/routes";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { openStream } from "../exec/stream.ts";
import { connectContext } from "../../base/context/connection.ts";
import { readContexts } from "../../base/context/contexts.ts";
import { Operator } from "../../testing/operator.ts";

const operator = new Operator(
  "local",
  readFileSync(join(import.meta.dirname, "../../../../../fixtures/clusters/start.toml"), "utf8"),
);
const shopHome = join(operator.folder, "shop");
const inHome =
  (home: string) =>
  async (line: string, code = 0): Promise<string> => {
    const ended = await operator.begin(line.split(" "), { AETHER_HOME: home }).ended;
    expect(ended.code, `${line}\n${ended.stdout}${ended.stderr}`).toBe(code);
    return ended.stdout + ended.stderr;
  };
const admin = inHome(operator.home);
const shop = inHome(shopHome);
function write(name: string, text: string): string {
  writeFileSync(join(operator.folder, name), text);
  return join(operator.folder, name);
}

beforeAll(() => admin(`cluster bootstrap --config ${operator.file}`), 200_000);
afterAll(async () => {
  await operator.run("cluster", "destroy", "--yes", "--volumes");
  await operator.dispose();
}, 120_000);

describe("a shared cluster", { timeout: 180_000 }, () => {
  it("has pools by label, asks before it displaces instances, and rebalances", async () => {
    await admin("node label n1 rack=r7");
    await admin("pool set batch --selector rack=r7 --cpu-overcommit 5");
    expect(await admin("node list --pool batch")).toMatch(/^n1 .* batch/m);
    await admin(`run ${write("vault.toml", 'command = ["sleep", "600"]\nreplicas = 2\npool = "batch"\nspread = "node"')}`);
    expect(await admin("pool remove batch", 4)).toContain("moves or stops 2 running instances");
    for (const change of ["rack-", "--pool other"])
      expect(await admin(`node label n1 ${change}`, 4)).toMatch(/vault must leave n1.*moves or stops 2 running instances/s);
    await admin("node label n1 shelf=s1");
    await admin("pool set batch --preemption on --if-version 7", 4);
    await admin("pool set batch --preemption maybe", 2);
    expect(await admin("pool set batch --host-reserve 95", 2)).toContain('--host-reserve "95"');
    await admin("pool set batch --preemption on");
    await admin("node label n2 --pool batch");
    expect(await admin("workload rebalance --dry-run")).toMatch(/vault\.\d +n1 +n2 .* spread/);
    expect(await admin("workload rebalance --yes")).toMatch(/has moved from n1 to n2/);
    expect(await admin("pool show batch")).toMatch(/overcommit cpu 5[^]*preemption on[^]*\nn1 .* 1\nn2 .* 1\n/);
    expect(await admin("pool list")).toMatch(/\nbatch +2 .*rack=r7\ndefault +1 /);
    await admin("pool set batch --rebalance-every 10s", 2);
    await admin("pool set batch --rebalance-every 2d --rebalance-moves 2");
    expect(await admin("pool show batch")).toMatch(/rebalance +every 2d, at most 2 migrations with a gain of 100/);
    await admin("pool set batch --rebalance-every off");
    expect(await admin("pool show batch")).not.toContain("rebalance");
    expect(await admin("workload migrate vault", 2)).toContain("aether workload migrate vault.0");
    expect(await admin("workload migrate vault.1 --bandwidth 50", 2)).toContain("50MiB");
    expect(await admin("workload migrate vault.1", 4)).toContain("vault.1 cannot migrate: only machines under QEMU migrate");
  });

  it("lets a tenant's people work on their own workloads", async () => {
    const access = join(operator.folder, "access.pem");
    expect(await admin("tenant set shop --memory 16", 2)).toContain("16GiB");
    await admin("tenant set shop --instances 1 --cpu 2");
    await admin(`operator add deploy --tenant shop --file ${access}`);
    expect(await shop(`context import ${access}`)).toContain("deploy@shop");
    const script = write("till.sh", "#!/bin/sh\necho open\nexec sleep 600\n");
    const file = write("till.toml", 'artifact = "./till.sh"\n[[volumes]]\nname = "data"\npath = "data"\nsize = "8MiB"');
    expect(await shop(`run ${file}`, 4)).toContain("may not use the kind process");
    expect(await admin("tenant set shop --kinds process --cpu none")).toMatch(/cpu +0, no quota[^]*instances +0 of 1/);
    await admin("node label n3 allow-unconfined-tenants=yes");
    expect(await shop(`run ${file}`)).toContain("n3 won auction");
    expect(await shop(`run ${file} --dry-run`)).toContain("has this spec already");
    expect(await shop(`run ${file} --name second`, 5)).toContain("would hold 2 of 1");
    const pinned = write("pinned.toml", 'command = ["sleep", "600"]\nstay = true\nports = [{ host = 15433 }]');
    expect(await shop(`run ${pinned}`, 4)).toMatch(/no grant for the fixed port 15433\/tcp, or stay[^]*--ports/);
    expect(await admin("tenant set shop --ports 80-90", 2)).toContain("from 1024");
    await admin("tenant set shop --stay yes", 2);
    expect(await admin("tenant set shop --hosts *.Shop.test --ports 5432,9000-9099 --stay on")).toMatch(
      /hosts +\*\.shop\.test\nports +5432, 9000-9099\nstay +on/,
    );
    expect(await admin("tenant set shop --ports none --stay off")).toMatch(/shop\.test\nports +none\nstay +off/);
    expect(await shop("logs till")).toContain("open");
    await shop(`workload cp ${script} till:data/copy`);
    expect(await shop("exec till -- ls data")).toBe("copy\n");
    if (process.getuid?.() === 0) expect(await shop("exec till -- id -un")).toBe("aether-shop\n");
    expect(await shop("workload history till")).toContain("deploy@shop");
    expect(await shop("tenant list")).toMatch(/\nshop .* 1\/1 /);
  });

  it("shows them nothing else, at any member", async () => {
    await admin("tenant set bank");
    expect(await shop("cluster status", 4)).toContain("may not see");
    const { digest, bytes } = await operator.json<ArtifactShown>("artifact", "upload", write("vault.bin", "not the shop's"));
    const other = (await operator.json<WorkloadShown>("workload", "show", "vault")).instances[0]!;
    const connection = await connectContext((await readContexts(shopHome)).contexts[0]!);
    const { workloads, artifacts, tenants, log, settings } = apiPaths;
    const hidden = { reason: "not_found" };
    const forbidden = { reason: "forbidden" };
    try {
      for (const api of connection.context.endpoints.map((endpoint) => connection.member(endpoint))) {
        for (const path of [workloads.list, artifacts.list, tenants.list])
          expect(JSON.stringify(await api.call("GET", path))).not.toMatch(/vault|bank/);
        for (const path of [
          workloads.get("vault"),
          log.auction(other.auction),
          log.history("workload", "vault"),
          log.history("tenant", "bank"),
          artifacts.get(digest),
          artifacts.copies(digest),
        ])
          await expect(api.call("GET", path)).rejects.toMatchObject(hidden);
        await expect(api.call("POST", workloads.stop("vault"), { body: {} })).rejects.toMatchObject(hidden);
        for (const path of [settings.keys, tenants.get("bank"), artifacts.download(digest)])
          await expect(api.call("GET", path)).rejects.toMatchObject(forbidden);
      }
      const body = { bytes, proof: digest, tag: { name: "mine", version: "1", file: "mine", temporary: false } };
      await expect
        .poll(() => connection.api.call("POST", artifacts.upload(digest), { body }).catch(String), { timeout: 30_000 })
        .toContain("the proof does not match");
      const opened = openStream(connection.context, other, { t: "logs", placement: other.placement, follow: false });
      await expect(opened.then(({ exited }) => exited)).rejects.toThrow("has no placement");
    } finally {
      connection.close();
    }
  });

  it("deletes their volumes on request, and ends their access with the tenant", async () => {
    await shop("workload remove second --purge");
    await shop("volume remove till.0.data --yes", 4);
    await shop("workload stop till");
    await shop("volume remove till.0.data", 4);
    expect(await shop("volume list")).toMatch(/till\.0\.data +n3 .* idle/);
    await shop("volume remove till.0.data --yes");
    await shop("workload remove till --purge");
    expect(await admin("tenant remove shop --yes")).toContain("revoked deploy@shop");
    await admin("tenant set shop");
    expect(await shop("workload list", 1)).toContain("was revoked");
  });
});
