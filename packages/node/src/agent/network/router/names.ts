/** The names of the namespaces and interfaces that an agent makes. A later agent finds them again by these. */
import { basename } from "node:path";
import { ProxyFolder } from "../../helper-process/proxy-folder.ts";
import { digestOf } from "../rule-text.ts";

/** The router's end of the link to its host. */
export const uplinkInterface = "uplink";

export const networkFolder = (dataDir: string): ProxyFolder => new ProxyFolder(dataDir, "network");
export const routerNamespace = (dataDir: string): string => basename(networkFolder(dataDir).path);
export const taskNamespace = (router: string, placement: string): string => `${router}-${digestOf(placement)}`;
export const instanceInterface = (placement: string): string => `i-${digestOf(placement)}`;
