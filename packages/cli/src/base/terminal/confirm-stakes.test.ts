import type { Stakes, VolumeAtStake } from "@aether/core/internal/cluster/consent/shapes";
import { expect, it } from "vitest";
import { askForConsent, confirmStakes } from "./confirm-stakes.ts";
import { exit } from "./failure.ts";
import type { Shell } from "./shell.ts";

const facts = { node: "n1", sizeBytes: 2 ** 30, usedBytes: null, lastBackupAt: null, owner: "workload db" };
const unused = (volume: string): VolumeAtStake => ({ ...facts, volume, effect: "unused", needsConsent: true });
const stakesOf = (...volumes: VolumeAtStake[]): Stakes => ({ volumes, serving: [] });

/** A terminal at which a person types `answer`. */
function terminal(answer: string) {
  const printed: string[] = [];
  const ask = async (question: string): Promise<string> => {
    printed.push(question);
    return answer;
  };
  const shell = { inIsTerminal: true, err: (text: string) => void printed.push(text), ask } as Shell;
  return { shell, printed };
}

it("a person agrees by typing the volume's id, and a plain yes changes nothing", async () => {
  const stakes = stakesOf(unused("db.0.data"));
  const { shell, printed } = terminal("db.0.data");
  expect(await confirmStakes(shell, stakes, [])).toEqual({ confirmVolumes: ["db.0.data"] });
  expect(printed.join("")).toMatch(/^At stake:\n {2}volume db.0.data is left unused[^]*Type db.0.data to go on: $/);
  await expect(confirmStakes(terminal("yes").shell, stakes, [])).rejects.toMatchObject({ code: exit.rejected });
});

it("only the volumes that the flag lacks are asked about, and the consent has all", async () => {
  const stakes = stakesOf(unused("db.0.data"), unused("db.1.data"), unused("db.2.data"));
  const consent = await confirmStakes(terminal("2 volumes").shell, stakes, ["db.0.data"]);
  expect(consent).toEqual({ confirmVolumes: ["db.0.data", "db.1.data", "db.2.data"] });
});

it("without a terminal, a command with advice of its own does not speak of a rename", async () => {
  const shell = { inIsTerminal: false } as Shell;
  const stakes = stakesOf(unused("db.0.data"));
  const consent = "if that is what you want, add --confirm-volume db.0.data";
  await expect(askForConsent(shell, stakes, [])).rejects.toMatchObject({
    hint: `${consent}; if this is a rename, give the volume name = "data" and from = "db"`,
  });
  await expect(askForConsent(shell, stakes, [], () => ["use --only"])).rejects.toMatchObject({ hint: `${consent}; use --only` });
});

it("a workload's first volume is neither shown nor asked about, and adds no field to the request", async () => {
  const { shell, printed } = terminal("");
  const first = { ...unused("db.0.data"), effect: "empty", needsConsent: false } as const;
  expect([await confirmStakes(shell, stakesOf(first), []), printed]).toEqual([{}, []]);
});

it.each([undefined, stakesOf()])("the flag is passed on also where the preview has given %j", async (stakes) => {
  expect(await confirmStakes(terminal("").shell, stakes, ["db.0.data"])).toEqual({ confirmVolumes: ["db.0.data"] });
});
