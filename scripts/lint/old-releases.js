/** Rules know only the present: only folders named `old-data` may name a release or a feature level up to the floor. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { mayKnowOldLevels } from "./feature-levels.js";

const floorSource = readFileSync(join(import.meta.dirname, "../../packages/core/src/old-data/floor.ts"), "utf8");
const floorLevel = Number(/floorLevel = (\d+)/.exec(floorSource)[1]);

/** Release 0.N.0 brought level N. The digits around a release's number keep addresses such as 10.0.1.0 out. */
const mention = /(?<![\d.])0\.(\d+)\.0(?!\.?\d)|\blevels? (\d+)\b/gi;

export const noOldReleasesRule = {
  create(context) {
    if (mayKnowOldLevels(context.filename)) return {};
    return {
      Program() {
        for (const [row, text] of context.sourceCode.text.split("\n").entries()) {
          for (const { 0: words, 1: minor, 2: level, index: column } of text.matchAll(mention)) {
            const number = Number(minor ?? level);
            if (number === 0 || number > floorLevel) continue;
            const message = `"${words}" is history: say what holds today, or move the code to a folder old-data`;
            context.report({
              loc: { start: { line: row + 1, column }, end: { line: row + 1, column: column + words.length } },
              message,
            });
          }
        }
      },
    };
  },
};
