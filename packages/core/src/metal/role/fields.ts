import { matching } from "../../kernel/fields.ts";
import { roleWord } from "./names.ts";

export const RoleName = matching(roleWord.pattern, roleWord.expected);
