/** What a rename means for the copies of a blueprint, and for what the blueprint names after the application. */
import { describe, expect, it } from "vitest";
import { services } from "../../delivery/application/state.ts";
import { RenameApplication } from "../../delivery/rename/commands.ts";
import { sealedAt } from "../../workloads/secret/state.ts";
import { CopiesBench, shopText } from "../testing/copies-bench.ts";

const mail = { web: 'environment = { MAIL = "${secrets:mail/token}" }' };
const staging = { stage: "staging" };
const preview = { name: "pr-2" };
const renamed = (text: string, keys = 'name = "store"\nrenamed_from = "shop"'): string => text.replace('name = "shop"', keys);

function running(text: string, choices = {}): CopiesBench {
  const bench = new CopiesBench();
  bench.deploy(text, choices);
  return bench;
}

describe("copies are compared", () => {
  it.each([preview, staging])("while the rename of their original is still to come: %o", (choices) => {
    expect(running(shopText(mail)).questions(renamed(shopText(mail)), choices)).toEqual(["secret:mail/token"]);
  });

  it("when only a copy from before the rename runs", () => {
    expect(running(shopText(mail), preview).questions(renamed(shopText(mail)))).toEqual(["secret:mail/token"]);
  });

  it("and a preview from before the rename can be deployed again", () => {
    expect(running(shopText(), preview).refusal(renamed(shopText()), preview)).toBe("accepted");
  });

  it("when only the stages have names, whichever comes first", () => {
    const body = `[[services]]\nname = "web"\ncommand = ["web"]\n${mail.web}\n`;
    const live = '[stages.live]\nname = "shop"\n';
    const bench = running(body + live, { stage: "live" });
    expect(bench.questions(`${body}[stages.staging]\nname = "shop-staging"\n${live}`, staging)).toEqual(["secret:mail/token"]);
  });

  it("when one is the copy of a copy", () => {
    const bench = running(shopText(mail));
    bench.deploy(shopText(mail), { ...preview, fields: { confirm: ["secret:mail/token"] } });
    const text = '[[services]]\nname = "web"\ncommand = ["web"]\nenvironment = { P = "${secrets:shop/db}" }';
    expect(bench.questions(`name = "trial"\ncopy_of = "pr-2"\n${text}`)).toEqual(["secret:shop/db"]);
  });

  it("when a preview's file has another name, and does not say so", () => {
    expect(running(shopText(mail)).questions(renamed(shopText(mail), 'name = "store"'), preview)).toEqual(["secret:mail/token"]);
  });
});

describe("what is named after a renamed application", () => {
  const backedUp = shopText({
    web: `volumes = [{ name = "files", path = "files", size = "1GiB" }]
backup = { repository = "/mnt/shop-backups/\${env:app.name}", password = "\${secrets:restic}" }`,
  });
  const keeping = 'name = "store"\nrenamed_from = "shop"\ndata_name = "shop"';
  const stableOf = (bench: CopiesBench, id: string) => bench.world.get(services, id)?.row.stable;

  it("stays with data_name: the secret, the repository and the database's release. The host follows the name", () => {
    const bench = running(backedUp);
    const database = stableOf(bench, "db");
    bench.deploy(renamed(backedUp, keeping));
    expect(stableOf(bench, "db")).toEqual(database);
    expect(sealedAt(bench.world, "store/db")).toBeUndefined();
    expect(stableOf(bench, "web")?.spec.backup?.repository?.location).toBe("/mnt/shop-backups/shop");
    expect(stableOf(bench, "web")?.routes).toMatchObject([{ host: "store.example.com" }]);
  });

  it.each([preview, staging])("is not inherited by a copy: %o", (choices) => {
    const bench = running(backedUp);
    bench.deploy(renamed(backedUp, keeping));
    expect(bench.questions(renamed(backedUp, keeping), choices)).toEqual(["secret:restic"]);
  });

  it("is refused without data_name, with the line to write", () => {
    const bench = running(shopText());
    const hinted = { hint: expect.stringContaining('data_name = "shop"') as string };
    expect(bench.try(bench.deployCommand(renamed(shopText())))).toMatchObject(hinted);
    expect(bench.try(bench.deployCommand(renamed(shopText()), { fields: { dryRun: true } }))).toMatchObject(hinted);
  });

  it("is asked for where a repository would change, also after aether app rename", () => {
    const text = backedUp.replaceAll("${env:app.name}/db", "db/password");
    const bench = running(text);
    const key = "moved:/mnt/shop-backups/store";
    expect(bench.questions(renamed(text))).toEqual([key]);
    bench.must(RenameApplication.of("shop", { to: "store" }));
    expect(bench.refusal(renamed(text))).toContain("would leave the backup repository /mnt/shop-backups/shop");
    bench.deploy(renamed(text), { fields: { confirm: [key] } });
    expect(bench.questions(renamed(text))).toEqual([]);
  });

  it("gets no new secret by the wrong data_name after a second rename", () => {
    const bench = running(shopText());
    bench.deploy(renamed(shopText(), keeping));
    const text = renamed(shopText(), 'name = "market"\nrenamed_from = "store"\ndata_name = "store"');
    expect(bench.try(bench.deployCommand(text))).toMatchObject({ hint: expect.stringContaining('data_name = "shop"') as string });
  });
});
