/** A socket's remote address, with IPv4 as people write it also when it came in over an IPv6 listener. Empty for a socket that has closed. */
export const plainAddress = (address = ""): string => address.replace(/^::ffff:(?=\d+\.)/, "");
