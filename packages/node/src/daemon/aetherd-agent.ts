/** `aetherd agent` without the code of a member. aetherd.js passes on its arguments, "agent" first. */
import { agentMain } from "./agent-main.ts";

process.exit(await agentMain(process.argv.slice(3), process.env));
