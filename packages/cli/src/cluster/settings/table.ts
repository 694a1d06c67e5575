/** Prints a list of settings as it comes, for people or as one JSON object. */
import type { SettingAnswer } from "../../base/context/api.ts";
import type { OutputFormat } from "../../base/terminal/command.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { shorten, showValue } from "./value-text.ts";

export interface SettingsPrinter {
  add(setting: SettingAnswer): void;
  /** `next`: the last key, when there are more after it. */
  end(next?: string): void;
}

type Output = Pick<Shell, "out" | "columns">;
type Row = SettingAnswer & { readonly value: string };

/** Columns are aligned within a block of so many rows, or of so much text. */
const blockRows = 1_000;
const blockChars = 1024 * 1024;

const columns: readonly Column<Row>[] = [
  { title: "KEY", cell: ({ key }) => key },
  { title: "VALUE", cell: ({ value }) => value, long: "cut" },
  { title: "VERSION", cell: ({ version }) => String(version), right: true },
  { title: "SINCE", cell: ({ at }) => momentText(at), spare: 1 },
  { title: "INDEX", cell: ({ index }) => String(index), right: true, wide: true },
];

export const settingsPrinter = (shell: Output, format: OutputFormat, index: number): SettingsPrinter =>
  format === "json" ? jsonPrinter(shell, index) : tablePrinter(shell, format === "wide");

function jsonPrinter(shell: Output, index: number): SettingsPrinter {
  let text = `{"index":${index},"settings":[`;
  let count = 0;
  return {
    add: (setting) => {
      text += `${count++ === 0 ? "" : ","}${JSON.stringify(setting)}`;
      if (text.length < blockChars) return;
      shell.out(text);
      text = "";
    },
    end: (next) => shell.out(`${text}]${next === undefined ? "" : `,"next":${JSON.stringify(next)}`}}\n`),
  };
}

function tablePrinter(shell: Output, wide: boolean): SettingsPrinter {
  let rows: Row[] = [];
  let chars = 0;
  /** The columns that fitted in the first block. Later blocks use the same ones. */
  let chosen: readonly Column<Row>[] | null = null;
  const print = (): void => {
    const table = renderTable(chosen ?? columns, rows, wide, shell.columns);
    const header = table.slice(0, table.indexOf("\n") + 1);
    shell.out(chosen === null ? table : table.slice(header.length));
    chosen ??= columns.filter(({ title }) => header.includes(title)).map((column) => ({ ...column, spare: 0 }));
    rows = [];
    chars = 0;
  };
  return {
    add: (setting) => {
      const value = (wide ? printable : shorten)(showValue(setting.value));
      chars += value.length;
      if (rows.push({ ...setting, value }) === blockRows || chars >= blockChars) print();
    },
    end: print,
  };
}
