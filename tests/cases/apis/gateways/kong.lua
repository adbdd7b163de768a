-- Runs the function of contrib/kong/kong.yaml, read from standard input, against stand-ins for
-- Kong's plugin API and `resty.http`.
--
-- Each argument is the response to one attempt: a status, `stale` for a stale permit, `refused` for a
-- refused gateway key, or `down`. No two attempts may have the same address, because the library
-- pools connections by address.
-- Prints the number of attempts, the outcome with the headers that tell a caller what to do, and
-- the `X-Bailiwick-Stale` header for the API.

local attempts, outcome = 0, "forwarded"
local upstream = { ["X-Bailiwick-Stale"] = "forged" }
local ids = { ["X-Request-ID"] = "r-7", ["traceparent"] = "00-ab-cd-01" }
local advice = { ["401"] = { ["WWW-Authenticate"] = "Bearer" }, ["429"] = { ["Retry-After"] = "2" } }
local asked = {}

local function request_uri(_, uri, request)
  assert(not asked[uri], uri .. " is asked twice")
  asked[uri] = true
  for name, value in pairs(ids) do
    assert(request.headers[name] == value, name .. " is not forwarded")
  end
  attempts = attempts + 1
  local response = assert(arg[attempts], "too many attempts")
  if response == "down" then
    return nil, "connection refused"
  end
  if response == "refused" then
    return { status = 403, headers = { ["X-Bailiwick-Reason"] = "gateway_refused" } }
  end
  local is_stale = response == "stale"
  return {
    status = is_stale and 200 or tonumber(response),
    body = "from a node",
    headers = advice[response] or { ["X-Bailiwick-Stale"] = is_stale and "7000" or "" },
  }
end

package.loaded["resty.http"] = {
  new = function()
    return { set_timeouts = function() end, request_uri = request_uri }
  end,
}
ngx = { var = { request_uri = "/orders", remote_addr = "127.0.0.1" } }
kong = {
  vault = { get = function() return "bw_key" end },
  request = { get_method = function() return "GET" end, get_header = function(name) return ids[name] end },
  response = {
    exit = function(status, body, headers)
      outcome = status .. " " .. (type(body) == "table" and body.reason or body)
      for _, name in ipairs({ "WWW-Authenticate", "Retry-After" }) do
        if headers and headers[name] then
          outcome = outcome .. ", " .. name .. ": " .. headers[name]
        end
      end
    end,
  },
  service = {
    request = {
      set_header = function(name, value) upstream[name] = value end,
      clear_header = function(name) upstream[name] = nil end,
    },
  },
}

assert(loadstring(io.read("*a")))()
if outcome == "forwarded" then
  outcome = "forwarded, stale: " .. (upstream["X-Bailiwick-Stale"] or "no")
end
io.write(attempts, ": ", outcome)
