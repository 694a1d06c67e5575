import { bytesText } from "../../kernel/text/bytes-text.ts";

/** A size of 0 stands for none. */
export const volumeSizeText = (sizeBytes: number): string => (sizeBytes === 0 ? "no limit" : bytesText(sizeBytes));
