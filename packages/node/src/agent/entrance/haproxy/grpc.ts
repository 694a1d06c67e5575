/** Counts failed gRPC calls. Their HTTP status is 200; `grpc-status` stands in the header if nothing else was sent, and else in the trailer. */

/**
 * UNKNOWN, DEADLINE_EXCEEDED, UNIMPLEMENTED, INTERNAL, UNAVAILABLE and DATA_LOSS: those that google/rpc/code.proto maps to an HTTP
 * status from 500 on. The others are the client's fault, like 4xx.
 */
const failures = [2, 4, 12, 13, 14, 15];

/** Failed calls are `gpc0` of the key that counts their latency. */
export const grpcHeaderRule = `http-response sc-inc-gpc0(0) if { res.hdr(grpc-status) -m str ${failures.join(" ")} } { status 200 }`;

export const grpcScriptFile = "grpc.lua";

/**
 * No rule runs after a header, and Lua's HTTPMessage shows no trailers. But a filter is called as they pass, and may use the fetches
 * `internal.htx_blk.*` (configuration manual, 7.3.7). The first block need not be at 0, and a block takes at least 8 bytes of the buffer.
 */
export const grpcScript = `local failures = { ${failures.map((code) => `["${code}"] = true`).join(", ")} }
local Status = { id = "gRPC status", flags = filter.FLT_CFG_FL_HTX }
Status.__index = Status

function Status:new()
  return setmetatable({}, Status)
end

function Status:http_headers(txn, message)
  if message:is_resp() then filter.register_data_filter(self, message.channel) end
end

function Status:http_payload(txn)
  local f = txn.f
  if self.seen or f:internal_htx_blk_type("tail") ~= "HTX_BLK_EOT" then return end
  self.seen = true
  for at = 0, f:internal_htx_size() // 8 do
    local kind = f:internal_htx_blk_type(tostring(at))
    if kind == "HTX_BLK_EOT" then return end
    if kind == "HTX_BLK_TLR" and f:internal_htx_blk_hdrname(tostring(at)) == "grpc-status" then
      if failures[f:internal_htx_blk_hdrval(tostring(at))] then f:sc0_inc_gpc0() end
      return
    end
  end
end

core.register_filter("grpc", Status, function(status) return status end)
`;
