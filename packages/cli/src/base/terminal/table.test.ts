import { stripVTControlCharacters } from "node:util";
import { describe, expect, it } from "vitest";
import { renderTable, type Column } from "./table.ts";

interface Row {
  readonly name: string;
  readonly zone: string;
  readonly why: string;
}

const columns: readonly Column<Row>[] = [
  { title: "NAME", cell: ({ name }) => name },
  { title: "ZONE", cell: ({ zone }) => zone, spare: 1 },
  { title: "COUNT", cell: () => "7", right: true, spare: 2 },
  { title: "WHY", cell: ({ why }) => why, long: "cut" },
  { title: "ID", cell: () => "0123456789", wide: true },
];
const rows: readonly Row[] = [{ name: "n1", zone: "fsn1-dc14", why: "\u001B[31ma disk is to be replaced\u001B[39m" }];
const lines = (room: number, wide = false) => renderTable(columns, rows, wide, room).split("\n").slice(0, -1);

describe("a table", () => {
  it("shows what it has where there is room", () => {
    expect(lines(80)).toEqual([
      "NAME   ZONE        COUNT   WHY",
      "n1     fsn1-dc14       7   \u001B[31ma disk is to be replaced\u001B[39m",
    ]);
  });

  it("leaves out the least important columns until it fits, then shortens the one that may be cut", () => {
    expect(lines(45)[0]).toBe("NAME  ZONE       WHY");
    expect(lines(35)[0]).toBe("NAME  WHY");
    expect(lines(25)).toEqual(["NAME  WHY", "n1    a disk is to be re…"]);
    for (const room of [60, 45, 35, 25])
      expect(Math.max(...lines(room).map((line) => stripVTControlCharacters(line).length))).toBeLessThanOrEqual(room);
  });

  it("goes on below where a cell may be long", () => {
    const told: readonly Column<Row>[] = [
      { title: "NAME", cell: ({ name }) => name },
      { title: "WHY", cell: ({ why }) => `${why}\nnext: look`, long: "wrap" },
    ];
    expect(renderTable(told, rows, false, 24).split("\n")).toEqual([
      "NAME  WHY",
      "n1    a disk is to be",
      "      replaced",
      "      next: look",
      "",
    ]);
  });

  it("has everything with -o wide, however narrow the terminal", () => {
    expect(lines(10, true)[0]).toContain("ID");
    expect(lines(10, true)[1]).toContain("a disk is to be replaced");
  });
});
