import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { compareRows, listLostBackups, newModel, shouldServe, type Store } from "./model.ts";
import { applyStep, parseStep } from "./steps.ts";

/** The first step has the period 1. */
const modelAfter = (...names: readonly string[]) =>
  names.reduce((model, name) => applyStep(parseStep(`${name}@0`), model), newModel());
const shopAfter = (...names: readonly string[]) => modelAfter(...names).applications[0];
const rowsOf = (...periods: readonly number[]): readonly string[] => periods.map((period) => `shop.${period}.1`);

/** With one acknowledged row in each period: those that must be there, and those that must be gone. */
function demandsAfter(names: readonly string[], store: Store = "postgres") {
  const content = shopAfter(...names).data[store];
  const written = rowsOf(...names.map((_, index) => index + 1));
  return { kept: compareRows("shop", content, written, []).lost, gone: compareRows("shop", content, written, written).surplus };
}

describe("the walk's model", () => {
  const restored = ["create:same", "back-up-app:all", "scale:web", "restore-app:newest", "scale:web"];

  it("imports nothing", () => {
    expect(readFileSync(new URL("model.ts", import.meta.url), "utf8")).not.toMatch(/\bimport\b/);
  });

  it("a restore takes back the rows after its backup, and rows that were written during either may go both ways", () => {
    expect(demandsAfter(restored)).toEqual({ kept: rowsOf(1, 5), gone: rowsOf(3) });
  });

  it("an undo brings those rows back, and takes the newer ones", () => {
    expect(demandsAfter([...restored, "undo:restore"])).toEqual({ kept: rowsOf(1, 2, 3), gone: rowsOf(5) });
  });

  it("the restore of one volume leaves the others alone", () => {
    const steps = ["create:same", "back-up-app:all", "scale:web", "restore-volume:uploads"];
    expect(demandsAfter(steps, "uploads").gone).toEqual(rowsOf(3));
    expect(demandsAfter(steps, "sqlite").kept).toEqual(rowsOf(1, 2, 3, 4));
  });

  it("a removed application gets its rows back, and a purged one does not", () => {
    expect(demandsAfter(["create:same", "remove:keep", "create:same"]).gone).toEqual([]);
    expect(demandsAfter(["create:same", "remove:purge", "create:same"]).gone).toEqual(rowsOf(1, 2));
  });

  it("a restore of the cluster brings back release and name, keeps the rows, and starts nothing", () => {
    const steps = [
      "create:same",
      "back-up-cluster:now",
      "deploy:plain",
      "rename:application",
      "stop:worker",
      "restore-cluster:newest",
    ];
    expect(shopAfter(...steps).settings).toMatchObject({ name: "shop", release: 1 });
    expect(shouldServe(shopAfter(...steps), "worker")).toBe(false);
    expect(demandsAfter(steps).gone).toEqual([]);
  });

  it("a rebuild does not undo a restore", () => {
    const steps = ["create:same", "back-up-app:all", "scale:web", "back-up-app:all", "scale:web", "restore-app:older"];
    expect(demandsAfter([...steps, "restore-cluster:rebuild"])).toEqual({ kept: rowsOf(1), gone: rowsOf(3, 4, 5) });
  });

  it("a purged application finds its backups from before a rename", () => {
    const steps = ["create:same", "back-up-app:all", "rename:application", "remove:purge", "create:same"];
    expect(demandsAfter([...steps, "restore-app:newest"]).kept).toEqual(rowsOf(1));
  });

  it("a restore of the cluster brings back no volume of an application that was removed then, and is purged now", () => {
    const steps = ["create:same", "remove:keep", "back-up-cluster:now", "remove:purge", "restore-cluster:newest"];
    expect(shopAfter(...steps).presence).toBe("absent");
  });

  it("a purged application that a restore of the cluster brings back gets the rows of its last backup", () => {
    const steps = ["create:same", "back-up-app:all", "back-up-cluster:now", "remove:purge", "restore-cluster:newest"];
    expect(demandsAfter(steps)).toEqual({ kept: rowsOf(1), gone: rowsOf(3, 4) });
  });

  it("a restore of the cluster takes back the name of an application that its backup has as removed", () => {
    const steps = ["create:same", "remove:keep", "back-up-cluster:now", "create:same", "rename:application"];
    expect(shopAfter(...steps, "restore-cluster:newest")).toMatchObject({ presence: "removed", settings: { name: "shop" } });
  });

  it("it takes back the name of that application's database too", () => {
    const steps = ["create:same", "remove:keep", "back-up-cluster:now", "create:same", "rename:database"];
    expect(shopAfter(...steps, "restore-cluster:newest")).toMatchObject({ settings: { databaseName: "db" } });
  });

  it("a restore of the cluster stops what was stopped at its backup", () => {
    expect(shopAfter("create:same", "stop:worker", "back-up-cluster:now", "start:all", "restore-cluster:newest").stopped).toBe(
      "worker",
    );
  });

  it("a restore of the cluster takes a secret back, unless its application was removed", () => {
    const changed = ["create:same", "back-up-cluster:now", "change-secret:key"];
    expect(shopAfter(...changed, "restore-cluster:newest").settings.key).toBe(0);
    expect(shopAfter(...changed, "remove:keep", "restore-cluster:newest").settings.key).toBe(3);
  });

  it("a secret that one restore of the cluster has removed gets its value from the next", () => {
    const steps = ["back-up-cluster:now", "create:same", "back-up-cluster:now", "change-secret:key"];
    expect(shopAfter(...steps, "restore-cluster:oldest", "restore-cluster:newest").settings.key).toBe(0);
  });

  it("expects the ten newest backups, and always the application's last", () => {
    const backUp = (count: number, move: string) => Array.from({ length: count }, () => move);
    expect(shopAfter("create:same", ...backUp(12, "back-up-app:all")).backups).toHaveLength(10);
    const steps = ["create:same", ...backUp(2, "back-up-app:all"), ...backUp(12, "back-up-volume:sqlite")];
    expect(shopAfter(...steps).backups).toMatchObject([{ period: 3 }]);
  });

  it("misses a backup unless ten others have followed it, or a restore has made it", () => {
    const listed = (...ids: readonly number[]) => ids.map((id) => ({ id: String(id) }));
    expect(listLostBackups(listed(1, 2), listed(2, 3))).toEqual(["1"]);
    expect(listLostBackups(listed(1, 2, 3, 4, 5, 6, 7, 8, 9, 10), listed(2, 3, 4, 5, 6, 7, 8, 9, 10, 11))).toEqual([]);
    expect(listLostBackups([...listed(1), { id: "2", isAfterRestore: true }], listed(1, 3))).toEqual([]);
  });

  it("allows a row that got no answer, and never another application's", () => {
    const differences = compareRows("shop", { whole: [1], partial: [] }, [], ["shop.9.1", "blog.1.1"]);
    expect(differences).toEqual({ foreign: ["blog.1.1"], lost: [], surplus: [] });
  });
});
