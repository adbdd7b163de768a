# Refund limits for a small chain. See docs/guides/rules.md.
zones:
  coast: { name: Coast }
  north: { name: North }
stores:
  dover: { name: Dover, zone: coast, details: { time_zone: Europe/London } }
  deal: { name: Deal, zone: coast, details: { time_zone: Europe/London } }
  hythe: { name: Hythe, zone: coast, details: { time_zone: Europe/London }, suspended: true }
  york: { name: York, zone: north, details: { time_zone: Europe/London } }
hours:
  org:
    weekly: [Mon-Sat 08:00-20:00]
    2027-12-24: ["08:00-12:00"]
    2027-12-25: []
user-groups:
  cashiers: { name: Cashiers }
  managers: { name: Managers, may-assign: [cashiers] }
rules:
  till-refund:
    group: cashiers
    allow: refund/issue
    if: [resource.currency = GBP, resource.amount in 0..50, creator != subject, store is open]
  euro-refund:
    group: cashiers
    allow: refund/issue
    if: [resource.currency = EUR, resource.amount in 0..60, creator != subject, store is open]
    at: ["zone:coast"]
  office-refund:
    group: managers
    allow: refund/issue
    if: [resource.amount in 0..500, resource.amount <= resource.paid, context.mfa = true]
  override:
    group: managers
    allow: refund/override
    if: [context.cashier != subject]
  view-own:
    group: cashiers
    allow: refund/view
    if: [resource.soldBy = subject]
  view-dover:
    group: managers
    allow: refund/view
    if: [resource.amount in 0..500]
    at: ["store:dover"]
limits:
  till-refund:
    "zone:north": [{ up-to: 30 }]
users:
  owner: { name: Owner, type: owner }
  cashier:
    name: Cashier
    type: standard
    email: cashier@shop.example
    places: ["store:dover"]
    groups: [{ id: cashiers }]
    # On loan to York for a week.
    groups-at: [{ id: cashiers, at: ["store:york"], from: 2027-03-22, until: 2027-03-28 }]
  manager:
    name: Manager
    type: admin
    places: ["zone:coast"]
    groups: [{ id: cashiers }, { id: managers }]
