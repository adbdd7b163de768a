# Envoy Gateway (Kubernetes Gateway API). Every route of the Gateway `eg` authorizes requests with
# Bailiwick over gRPC. Requires Envoy Gateway 1.8 or later, which introduced `mergeType`.
#
# The file suits Envoy up to 1.40, which Envoy Gateway 1.8 to 1.10 deploy. With Envoy 1.41, an attempt
# has no timeout of its own, so a frozen node fails the checks that are sent to it until it is ejected.
# The controller is not tested: only Envoy 1.40 is, with the retry and ejection settings below.
#
# A route's own SecurityPolicy replaces this one and leaves the route unprotected, unless it has
# `mergeType: StrategicMerge` and no `extAuth`. Anyone who can create a SecurityPolicy can therefore
# disable authorization.
#
# The gateway authenticates with a client certificate from the cluster's CA:
#   bailiwick-node certs --dir certs --client envoy-gateway
#   bailiwick credential create enforcement-point envoy-gateway --with-name CN:envoy-gateway
#   kubectl create secret tls bailiwick-client \
#     --cert=certs/envoy-gateway.pem --key=certs/envoy-gateway.key
#   kubectl create configmap bailiwick-ca --from-file=ca.crt=certs/ca.pem
# To renew the certificate, update the Secret with one that has the same name; see
# docs/operations/credentials.md.
#
# The GatewayClass or the Gateway must refer to the EnvoyProxy resource below.
apiVersion: gateway.envoyproxy.io/v1alpha1
kind: SecurityPolicy
metadata:
  name: bailiwick
spec:
  targetRefs:
  - group: gateway.networking.k8s.io
    kind: Gateway
    name: eg
  extAuth:
    failOpen: false
    # A permit with obligations is denied unless `contextExtensions` has the entry `obligations`,
    # with those that every API of the Gateway enforces, such as `own_only,places`.
    # If no node responds, the defaults would be 403 after ten seconds.
    statusOnError: 503
    timeout: 3s
    grpc:
      backendRefs:
      - name: bailiwick
        port: 7420
      backendSettings:
        # Retry if a node is down, is silent or cannot decide. The controller lets a retry choose
        # the same node again, so eject a node at its first failure, and allow for a few more.
        retry:
          numRetries: 8
          retryOn: { triggers: [connect-failure, refused-stream, reset, unavailable] }
          # Keep `maxInterval`: without it the controller drops the whole update, and the proxy runs
          # without authorization. Envoy up to 1.40 also uses it as the timeout of each attempt.
          perRetry: { backOff: { baseInterval: 2ms, maxInterval: 1s } }
        healthCheck:
          passive: { consecutive5XxErrors: 1, maxEjectionPercent: 50, interval: 1s, baseEjectionTime: 5s }
        # An attempt's timeout starts only once it has a connection. The default is ten seconds.
        timeout: { tcp: { connectTimeout: 200ms } }
---
# Prevent callers from spoofing their address. If the gateway is behind a load balancer, take
# `X-Forwarded-For` out of this list and configure `clientIPDetection`. A Gateway can have only one
# ClientTrafficPolicy, so merge this into yours if you have one.
apiVersion: gateway.envoyproxy.io/v1alpha1
kind: ClientTrafficPolicy
metadata:
  name: bailiwick
spec:
  targetRefs:
  - group: gateway.networking.k8s.io
    kind: Gateway
    name: eg
  headers:
    # Keep the caller's `X-Request-ID` for the decision log, instead of replacing it.
    requestID: PreserveOrGenerate
    earlyRequestHeaders:
      remove: [X-Forwarded-For, X-Real-IP, Forwarded]
---
# This Service must resolve to the nodes' HTTP listeners (`web_listen`). An ejection lasts only
# seconds, so the pods need this probe, and the Service must not set `publishNotReadyAddresses`:
#   readinessProbe:
#     httpGet: { path: /readyz, port: 7420, scheme: HTTPS }
#     periodSeconds: 1
#     failureThreshold: 1
# With the Helm chart, delete this Service and refer to the chart's instead.
apiVersion: v1
kind: Service
metadata:
  name: bailiwick
spec:
  selector: { app: bailiwick }
  ports:
  - port: 7420
---
apiVersion: gateway.networking.k8s.io/v1
kind: BackendTLSPolicy
metadata:
  name: bailiwick
spec:
  targetRefs:
  - group: ""
    kind: Service
    name: bailiwick
  validation:
    caCertificateRefs:
    - group: ""
      kind: ConfigMap
      name: bailiwick-ca
    # Every node's certificate must contain this name.
    hostname: bailiwick.example
---
apiVersion: gateway.envoyproxy.io/v1alpha1
kind: EnvoyProxy
metadata:
  name: bailiwick
spec:
  backendTLS:
    clientCertificateRef:
      kind: Secret
      name: bailiwick-client
