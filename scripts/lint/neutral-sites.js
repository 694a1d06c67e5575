/** Every site is a profile: the code of the domain `sites` names no customer, vendor or model. Tests and fixtures may. */
import { isTest } from "./folders.js";

const makers = "dell|hpe?|lenovo|supermicro|fujitsu|cisco|juniper|arista|mikrotik|ubiquiti|onlogic|advantech|asus|asrock";
const parts = "intel|amd|nvidia|mellanox|broadcom|realtek|samsung|seagate|kioxia|micron";
const models =
  "poweredge|proliant|edgeline|thinkedge|thinksystem|thinkcentre|optiplex|nuc|xeon|epyc|idrac|ilo|connectx|raspberry";
/** Products that a site may run, and that an adapter file describes. */
const products = "kairos|palette|spectro|spectrocloud|nodewright|kubevirt|piraeus|portworx";
/** What a company's own name would stand in: a host of the internet, or the name of a firm. */
const hosts = String.raw`(?<![\w.-])(?!(?:[\w-]+\.)*example\.)[a-z0-9-]+(?:\.[a-z0-9-]+)*\.(?:com|net|org|io|de)\b(?![/.(\w])`;
const firms = "inc|gmbh|llc|ltd|corp";
const names = new RegExp(String.raw`\b(?:${[makers, parts, models, products, firms].join("|")})\b|${hosts}`, "g");

/** Words inside identifiers count too. */
const findNames = (text) =>
  text
    .replaceAll(/([a-z])([A-Z])|_/g, "$1 $2")
    .toLowerCase()
    .match(names) ?? [];

export const neutralSitesRule = {
  create: (context) => ({
    Program() {
      if (!/\/packages\/.*\/sites(?:\/.*)?\.tsx?$/.test(context.filename) || isTest(context.filename)) return;
      for (const [index, line] of context.sourceCode.lines.entries()) {
        for (const name of findNames(line)) {
          const message = `"${name}" names a customer, vendor or model: put it into a site's profile or adapter file`;
          context.report({ loc: { line: index + 1, column: 0 }, message });
        }
      }
    },
  }),
};
