/** A volume of the application keeps its id through every rename, and its row follows the application's name. */
import { describe, expect, it } from "vitest";
import { StakesBench } from "../../sources/testing/stakes-bench.ts";
import { volumeBackup } from "../../storage/volume/restore.ts";
import { volumes } from "../../storage/volume/state.ts";
import { fullNameOfVolume } from "../../workloads/names/application-volumes.ts";
import { RenameApplication, RenameService } from "./commands.ts";

const id = "shop._app.uploads";
const mounting = '[[services]]\nname = "web"\ncommand = ["run"]\nvolumes = [{ name = "uploads", path = "data" }]\n';
const files = (top = 'name = "shop"') => ({ "shop.toml": `${top}\n[[volumes]]\nname = "uploads"\nsize = "1GiB"\n${mounting}` });

function running(): StakesBench {
  const bench = new StakesBench();
  bench.run(files());
  return bench;
}

const listVolumes = ({ world }: StakesBench) => Array.from(world.all(volumes), (each) => fullNameOfVolume(world, each.id));

describe("an application's volume", () => {
  it("follows the application's rename, and nothing is at stake", () => {
    const bench = running();
    const renamed = files('name = "store"\nrenamed_from = "shop"');
    expect(bench.stakes(renamed).lines).toEqual([]);
    bench.run(renamed);
    expect(listVolumes(bench)).toEqual(["store/uploads"]);
    expect(bench.plan(renamed)).toEqual([]);
  });

  it("is no service's, though its id begins like one", () => {
    const bench = running();
    const { row } = bench.world.get(volumes, id)!;
    bench.must(RenameService.of("web", { to: "shop" }));
    bench.must(RenameService.of("web", { to: "front" }));
    expect(bench.world.get(volumes, id)?.row).toEqual(row);
  });

  it.each([
    ["was made for it", files()],
    ["it has taken over", { "shop.toml": `name = "shop"\n${mounting.replace('"data"', '"data", size = "1GiB"')}` }],
  ])("that %s is not replaced by an empty one through the file from before a rename", (_, first) => {
    const bench = new StakesBench();
    bench.run(first);
    bench.run(files());
    bench.must(RenameApplication.of("shop", { to: "store" }));
    expect(bench.tryFiles(files())).toMatchObject({
      hint: expect.stringContaining("shop/web has been renamed to store/web") as string,
    });
  });

  it("gets its former name back from a backup of the cluster, as the services do", () => {
    const bench = running();
    const backup = volumeBackup.wanted(bench.world.get(volumes, id)!.row);
    bench.must(RenameApplication.of("shop", { to: "store" }));
    const events = volumeBackup.restore(id, bench.world.get(volumes, id)!.row, backup);
    bench.apply(typeof events === "string" ? [] : events);
    expect(listVolumes(bench)).toEqual(["shop/uploads"]);
  });
});
