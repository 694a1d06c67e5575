/** A preview's lifetime is the one way in which the cluster deletes data by itself. */
import { describe, expect, it } from "vitest";
import { RemoveService } from "../../delivery/application/commands.ts";
import { ServiceDeclared } from "../../delivery/application/events.ts";
import { serviceBackup } from "../../delivery/application/restore.ts";
import { showService } from "../../delivery/application/show.ts";
import { services } from "../../delivery/application/state.ts";
import { ExpireApplication } from "../../delivery/copies/commands.ts";
import { listMissingSecrets } from "../../delivery/copies/generated-secrets.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { volumes, writerOf } from "../../storage/volume/state.ts";
import { SetSecret } from "../../workloads/secret/commands.ts";
import { sealedAt } from "../../workloads/secret/state.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { blueprintText, workloadText } from "../testing/apply-bench.ts";
import { CopiesBench, sealed, shopText } from "../testing/copies-bench.ts";

const hourMs = 3_600_000;
const name = "shop-pr-12";
const forThreeHours = { name, fields: { lifetimeMs: 3 * hourMs } };
const both = ["shop", name];

function withPreview(text = shopText()): CopiesBench {
  const bench = new CopiesBench();
  bench.deploy(text);
  bench.deploy(text, forThreeHours);
  return bench;
}

const ownServices = (bench: CopiesBench) => bench.world.by(services, "application", name);

/** The volumes that are being deleted, by themselves or with their workload. */
const doomed = ({ world }: CopiesBench): readonly string[] =>
  [...world.all(volumes)]
    .filter((volume) => volume.row.wanted === "deleted" || world.get(workloads, writerOf(volume))?.row.wanted === "purged")
    .map(({ id }) => id)
    .toSorted();

describe("a preview with a lifetime", () => {
  it("says what will be deleted, and at its end deletes that and nothing of production", () => {
    const text = shopText({ web: 'environment = { MAIL = "${secrets:mail/token}" }', top: 'shared = ["secret:mail/token"]' });
    const bench = new CopiesBench();
    bench.must(SetSecret.of("mail/token", { sealed }));
    bench.deploy(text);
    const until = bench.now + 3 * hourMs;
    expect(bench.deploy(text, forThreeHours).lifetime).toMatchObject({ until, volumes: ["db/data"], secrets: ["shop-pr-12/db"] });
    expect(showService(bench.world, ownServices(bench)[0]!, bench.now)).toMatchObject({ copyOf: "shop", expiresAt: until });

    bench.passTime(3 * hourMs - 60_000);
    expect(bench.applications()).toEqual(both);
    bench.passTime(60_000);
    expect(bench.applications()).toEqual(["shop"]);
    expect(doomed(bench)).toEqual(["shop-pr-12-db.0.data"]);
    expect(["shop/db", "mail/token", "shop-pr-12/db"].filter((path) => sealedAt(bench.world, path))).toEqual([
      "shop/db",
      "mail/token",
    ]);
    expect(listMissingSecrets(bench.world)).toEqual([]);
  });

  it("takes along the volumes of a service that was removed from it", () => {
    const bench = withPreview();
    bench.must(RemoveService.of("shop-pr-12-db", {}));
    bench.passTime(60_000);
    expect(doomed(bench)).toEqual([]);
    bench.passTime(3 * hourMs);
    expect(doomed(bench)).toEqual(["shop-pr-12-db.0.data"]);
  });

  it("also names a volume that has left its blueprint", () => {
    const bench = withPreview();
    const renamed = shopText().replace('name = "data"', 'name = "pgdata"');
    const fields = { confirmVolumes: ["shop-pr-12-db.0.data"] };
    expect(bench.deploy(renamed, { name, fields }).lifetime?.volumes).toEqual(["db/pgdata", "db/data"]);
  });

  it("leaves a secret and a volume that somebody else uses", () => {
    const bench = withPreview();
    const reads = 'volumes = [{ name = "data", path = "data", size = "1GiB", from = "shop-pr-12-db", access = "read-only" }]';
    bench.run({ "report.toml": workloadText(`environment = { A = "\${secrets:shop-pr-12/db}" }\n${reads}`) });
    bench.passTime(3 * hourMs);
    expect(bench.applications()).toEqual(["shop"]);
    expect(sealedAt(bench.world, "shop-pr-12/db")).toBeDefined();
    expect(doomed(bench)).toEqual([]);
  });

  it("takes along a volume of the application, and lists it once", () => {
    const mount = 'volumes = [{ name = "uploads", path = "uploads" }]';
    const worker = `[[services]]\nname = "worker"\ncommand = ["work"]\n${mount}`;
    const text = shopText({ top: 'volumes = [{ name = "uploads", size = "1GiB" }]', web: `${mount}\n${worker}` });
    const bench = withPreview(text);
    expect(bench.deploy(text, forThreeHours).lifetime?.volumes).toEqual(["db/data", "uploads"]);
    bench.passTime(3 * hourMs);
    expect(doomed(bench)).toEqual(["shop-pr-12-db.0.data", "shop-pr-12._app.uploads"]);
  });

  it("leaves a volume that another application is to take over, and never purges that one's service", () => {
    const bench = withPreview();
    const takes = 'volumes = [{ name = "data", path = "data", size = "1GiB", from = "shop-pr-12/db" }]';
    bench.applyFiles({ "blog.toml": blueprintText("blog", takes, "store") });
    bench.passTime(3 * hourMs);
    expect(bench.applications()).toEqual(["blog", "shop"]);
    expect(bench.world.get(workloads, "shop-pr-12-db")?.row.wanted).toBe("removed");
    expect(doomed(bench)).toEqual([]);
  });

  it("starts it again with each deployment", () => {
    const bench = withPreview();
    bench.passTime(2 * hourMs);
    bench.deploy(shopText(), { name });
    bench.passTime(2 * hourMs);
    expect(bench.applications()).toEqual(both);
    bench.passTime(hourMs);
    expect(bench.applications()).toEqual(["shop"]);
  });

  it("can be ended at once, which production cannot", () => {
    const bench = withPreview();
    expect(bench.try(ExpireApplication.of("shop", {}))).toMatchObject({ message: "shop has no lifetime" });
    expect(bench.try(ExpireApplication.of(name, {}), { name: "eve@other", role: "operator" })).toMatchObject({
      reason: "not_found",
    });
    bench.must(ExpireApplication.of(name, {}));
    expect(bench.refusal(shopText(), { name })).toBe("shop-pr-12 has expired, and is being removed");
    bench.settle();
    expect(doomed(bench)).toEqual(["shop-pr-12-db.0.data"]);
  });

  it("loses no time to an outage, or to a clock that jumps a year", () => {
    const bench = withPreview();
    bench.passTime(365 * 24 * hourMs, 365 * 24 * hourMs);
    bench.passTime(2 * hourMs - 60_000);
    expect(bench.applications()).toEqual(both);
    bench.passTime(60_000);
    expect(bench.applications()).toEqual(["shop"]);
  });
});

describe("a lifetime", () => {
  it.each([{}, { stage: "staging" }, { name: "shop" }, { name: "shop-staging" }])("is not for %o", (choices) => {
    const refusal = new CopiesBench().refusal(shopText(), { ...choices, fields: forThreeHours.fields });
    expect(refusal).toMatch(/is no preview, so it cannot have a lifetime$/);
  });

  it("is not for a copy that runs without one, nor for the data that it has left", () => {
    const bench = new CopiesBench();
    bench.deploy(shopText(), { name });
    expect(bench.refusal(shopText(), forThreeHours)).toContain("only a preview's first deployment can give one");
    for (const { id } of ownServices(bench)) bench.must(RemoveService.of(id, {}));
    bench.settle();
    expect(bench.refusal(shopText(), forThreeHours)).toContain("volume shop-pr-12/db.0.data is kept from an earlier shop-pr-12");
  });

  it("is not for a preview that takes production's volume", () => {
    const text = shopText({ top: 'shared = ["service:shop/db"]' }).replace('size = "1GiB"', 'size = "1GiB", from = "shop/db"');
    expect(withPreview().refusal(text, { name })).toContain("db would take over a volume of db");
  });

  const restoreOf = (bench: CopiesBench, isKnown: boolean): readonly DomainEvent[] =>
    ownServices(bench).flatMap(({ id, row }) => {
      const wanted = { ...(serviceBackup.wanted(row) as object), removing: false };
      return serviceBackup.restore(id, isKnown ? row : undefined, wanted, bench.world) as readonly DomainEvent[];
    });

  it.each<[string, (bench: CopiesBench) => void]>([
    ["--lifetime none", (bench) => bench.deploy(shopText(), { name, fields: { lifetimeMs: null } })],
    ["a blueprint that has the name itself", (bench) => bench.deploy(shopText().replace('"shop"', `"${name}"`))],
    [
      "a rename",
      (bench) =>
        bench.apply(
          ownServices(bench).map(({ id, row: { tenant, stage, settings } }) =>
            ServiceDeclared.of(id, { application: "store", tenant, stage, settings }),
          ),
        ),
    ],
    [
      "a restore that stops its removal",
      (bench) => {
        bench.must(ExpireApplication.of(name, {}));
        bench.apply(restoreOf(bench, true));
      },
    ],
  ])("is void after %s", (_title, act) => {
    const bench = withPreview();
    act(bench);
    bench.passTime(5 * hourMs);
    expect(bench.applications()).toHaveLength(2);
    expect(doomed(bench)).toEqual([]);
  });

  it("is not restored into a cluster that lacks the preview, which stays a copy", () => {
    const bench = new CopiesBench();
    bench.apply(restoreOf(withPreview(), false));
    bench.passTime(5 * hourMs);
    expect(ownServices(bench).map(({ row }) => row.copyOf)).toEqual(["shop", "shop"]);
  });
});
