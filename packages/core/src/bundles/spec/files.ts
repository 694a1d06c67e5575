/** The section `files`. */
import { fileOwner, hostPath } from "../components/files.ts";
import { content, fileMode, line, list, optional, record, refine } from "../format/shape.ts";

const file = refine(
  record({
    path: hostPath,
    source: optional(line),
    content: optional(content),
    mode: optional(fileMode),
    owner: optional(fileOwner),
  }),
  (read, fault) => {
    if ((read.source === undefined) === (read.content === undefined))
      fault([], "needs either source or content", 'source names a file or folder beside the spec; an empty file has content: ""');
    return read;
  },
);

export const files = list(file, { unique: ({ path }) => path });
