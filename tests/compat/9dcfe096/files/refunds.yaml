# Refund limits for a small chain. See docs/guides/conditions.md.
zones:
  coast: { name: Coast }
stores:
  dover: { name: Dover, zone: coast, details: { time_zone: Europe/London } }
  deal: { name: Deal, zone: coast, details: { time_zone: Europe/London } }
  hythe: { name: Hythe, zone: coast, details: { time_zone: Europe/London }, suspended: true }
entities:
  payback: Refunds
scopes:
  payback.small: { description: Refunds at the till }
  payback.large: { description: Refunds by managers }
action-tables:
  payback:
    creator-property: soldBy
    properties: { resource.amount: number, context.mfa: boolean, context.ip: address }
    rows:
      - action: issue
        require: [resource.amount >= 0, resource.amount <= 50, creator != subject, time in Mon-Sat 08:00-20:00]
        scopes: [payback.small]
      - action: issue
        require: [resource.amount >= 0, resource.amount <= 20, creator != subject, time in Fri-Sat 22:00-06:00]
        scopes: [payback.small]
      - action: issue
        require: [resource.amount >= 0, resource.amount <= 500, context.mfa = true, context.ip in 192.0.2.0/24]
        scopes: [payback.large]
      - action: view
        scopes: [payback.payback_readOwn]
      - action: view
        require: [resource.amount >= 0, resource.amount <= 500]
        scopes: [payback.large]
access-controls:
  till: { name: Till refunds, scopes: [payback.small, payback.payback_readOwn] }
  office: { name: Office refunds, scopes: [payback.large] }
user-groups:
  cashiers: { name: Cashiers, controls: [{ id: till }] }
  managers: { name: Dover managers, controls: [{ id: office, at: ["store:dover"] }] }
users:
  owner: { name: Owner, type: owner }
  cashier:
    name: Cashier
    type: standard
    email: cashier@shop.example
    places: ["store:dover"]
    groups: [{ id: cashiers }]
  manager:
    name: Manager
    type: standard
    places: ["zone:coast"]
    groups: [{ id: cashiers }, { id: managers }]
