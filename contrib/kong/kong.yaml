# Kong Gateway in DB-less mode. The free edition has no forward-auth plugin, so the bundled
# `pre-function` plugin calls Bailiwick. Add these settings to Kong's configuration:
#   untrusted_lua = lax
#   lua_ssl_trusted_certificate = /etc/kong/bailiwick-ca.pem
#   nginx_proxy_underscores_in_headers = off
# The default mode of Kong 3.14, `strict`, has neither sockets nor `kong.vault`, so every request
# would fail. If your Kong has no `lax` mode, as in 3.9, keep its default and set
# `untrusted_lua_sandbox_requires = resty.http` instead.
# The last setting is needed because some servers read `X_Bailiwick_Subject` as
# `X-Bailiwick-Subject`.
# Kong itself is not tested: only the function is, against stand-ins for Kong's API.
_format_version: "3.0"
services:
- name: api
  url: http://127.0.0.1:8481
  routes:
  - name: api
    paths: [/]
    strip_path: false
  plugins:
  # Kong runs only one `pre-function` per request. Another one on a route or consumer replaces this
  # one and disables authorization, so copy this function into it.
  - name: pre-function
    config:
      access:
      - |
        -- A caller could list Bailiwick's headers in `Connection` to have them removed as
        -- hop-by-hop.
        if (ngx.var.http_connection or ""):lower():find("x-bailiwick", 1, true) then
          return kong.response.exit(400)
        end
        local key = kong.vault.get("{vault://env/bailiwick-key}")
        if not key or key == "" then
          return kong.response.exit(503, { code = 4001, reason = "gateway_without_key" })
        end
        -- The nodes' HTTP listeners (`web_listen`). List each node: with one name for all of them,
        -- a retry would get a pooled connection to the node that has just failed.
        local nodes = { "127.0.0.1:7421", "127.0.0.1:7422", "127.0.0.1:7423" }
        local first = math.random(#nodes)
        local answer
        -- Try the next node if one is down, is silent, or cannot decide and responds with 503.
        for attempt = 1, #nodes do
          local node = nodes[(first + attempt) % #nodes + 1]
          local http = require("resty.http").new()
          http:set_timeouts(200, 1000, 1000)
          -- A permit with obligations is denied unless this path lists those that the API enforces,
          -- as in `/authorize/obligations=own_only,places/forwarded`.
          local response = http:request_uri("https://" .. node .. "/authorize/forwarded", {
            -- Every node's certificate must contain this name. `localhost` is for the demo cluster.
            ssl_server_name = "localhost",
            headers = {
              ["X-Bailiwick-Key"] = key,
              ["X-Forwarded-Method"] = kong.request.get_method(),
              ["X-Forwarded-Uri"] = ngx.var.request_uri,
              ["Authorization"] = kong.request.get_header("Authorization"),
              -- For the decision log.
              ["X-Request-ID"] = kong.request.get_header("X-Request-ID"),
              ["traceparent"] = kong.request.get_header("traceparent"),
            },
          })
          answer = response or answer
          if answer and answer.status ~= 503 then
            break
          end
        end
        if not answer then
          return kong.response.exit(503, { code = 4001, reason = "gateway_unanswered" })
        end
        -- If the gateway's own key is refused, no call is decided. That is an outage, not a denial.
        if answer.headers["X-Bailiwick-Reason"] == "gateway_refused" then
          return kong.response.exit(503, { code = 4001, reason = "gateway_refused" })
        end
        if answer.status ~= 200 then
          return kong.response.exit(answer.status, answer.body, {
            ["Content-Type"] = "application/json",
            ["WWW-Authenticate"] = answer.headers["WWW-Authenticate"],
            ["Retry-After"] = answer.headers["Retry-After"],
          })
        end
        for _, name in ipairs({ "X-Bailiwick-Subject", "X-Bailiwick-Obligations", "X-Bailiwick-Places", "X-Bailiwick-Stale" }) do
          if (answer.headers[name] or "") ~= "" then
            kong.service.request.set_header(name, answer.headers[name])
          else
            kong.service.request.clear_header(name)
          end
        end
        -- Strip Bailiwick keys, so that nobody can take one from the API's log and impersonate the
        -- caller.
        if (kong.request.get_header("Authorization") or ""):lower():find("^%s*bearer%s+bw_") then
          kong.service.request.clear_header("Authorization")
        end
        for _, name in ipairs({
          -- Strip method and path override headers, which some frameworks would use to serve a
          -- different request from the one that was authorized.
          "X-HTTP-Method-Override", "X-HTTP-Method", "X-Method-Override", "X-Original-URL", "X-Rewrite-URL",
          -- Strip Bailiwick headers that a caller could forge.
          "X-Bailiwick-Key", "X-Bailiwick-Certificate", "X-Bailiwick-Reason", "X-Bailiwick-Revision", "X-Bailiwick-Would-Deny", "Forwarded",
        }) do
          kong.service.request.clear_header(name)
        end
        -- Kong sets `X-Real-IP` itself, but appends to the caller's `X-Forwarded-For`, so overwrite
        -- it. If Kong is behind a load balancer, configure `trusted_ips`.
        ngx.var.upstream_x_forwarded_for = ngx.var.remote_addr
