# The policy behind cases.json, filters.json and columns.json. Nothing in it depends on the time.
zones:
  coast: { name: Coast }
  north: { name: North }
stores:
  dover: { name: Dover, zone: coast }
  deal: { name: Deal, zone: coast }
  hythe: { name: Hythe, zone: coast, suspended: true }
  york: { name: York, zone: north }
  leeds: { name: Leeds, zone: north }
  "70": { name: Seventy }
rules:
  till-refund:
    group: cashiers
    allow: refund/issue
    if: [resource.currency in GBP|EUR, resource.amount in 0..50, creator != subject]
    except: ["zone:north"]
  north-refund:
    group: cashiers
    allow: refund/issue
    if: [resource.currency = GBP, resource.amount in 0..30, creator != subject]
    at: ["zone:north"]
  office-refund:
    group: managers
    allow: refund/issue
    if: [resource.amount in 0..500, resource.amount <= resource.paid, context.mfa = true]
  override:
    group: managers
    allow: refund/override
    if: [context.cashier != subject]
  export:
    group: managers
    allow: refund/export
    if: [context.device.trusted = true, context.ip in 192.0.2.0/24]
  view-sold:
    group: cashiers
    allow: refund/view
    if: [resource.soldBy = subject]
  view-dover:
    group: managers
    allow: refund/view
    if: [resource.amount in 0..500]
    at: ["store:dover"]
  view-flagged:
    group: auditors
    allow: refund/view
    if: [resource.flagged = true, resource.currency != GBP]
    except: ["store:leeds", "store:70"]
  # Its only store is suspended, so its clause has no stores.
  view-hythe:
    group: auditors
    allow: refund/view
    at: ["store:hythe"]
  approve:
    group: managers
    allow: refund/approve
    if: [resource.amount >= -1000000, resource.amount <= resource.paid, resource.soldBy != subject]
  approve-excess:
    group: auditors
    allow: refund/approve
    if: [resource.amount > resource.paid, resource.flagged != true]
  # Neither bound is a whole number of pence.
  void:
    group: cashiers
    allow: refund/void
    if: [resource.amount > -0.005, resource.amount <= 30.005, creator = subject]
  void-large:
    group: auditors
    allow: refund/void
    if: [resource.amount >= 49.995, resource.amount < 500, resource.quantity != 2]
  reprint:
    group: cashiers
    allow: refund/reprint
    if: [resource.quantity in 1|3, resource.flagged = false]
  # The quotes and the percent sign must reach the database as a value.
  reprint-noted:
    group: auditors
    allow: refund/reprint
    if: ['resource.note in "it''s 5% off"|damaged']
  # One rule for each kind of test, to try on each type of column.
  sample-store:
    group: samplers
    allow: sample/store
  sample-name-creator:
    group: samplers
    allow: sample/name-creator
    if: [creator = subject]
  sample-name-property:
    group: samplers
    allow: sample/name-property
    if: [resource.v = subject]
  sample-other-creator:
    group: samplers
    allow: sample/other-creator
    if: [creator != subject]
  sample-other-property:
    group: samplers
    allow: sample/other-property
    if: [resource.v != subject]
  sample-text:
    group: samplers
    allow: sample/text
    if: ['resource.v in open|"2031-03-01"|"0aaabbbb-0000-cccc-1111-dddd2222eeee"']
  sample-except-word:
    group: samplers
    allow: sample/except-word
    if: [resource.v != open]
  sample-except-uuid:
    group: samplers
    allow: sample/except-uuid
    if: ['resource.v != "0aaabbbb-0000-cccc-1111-dddd2222eeee"']
  sample-number-below:
    group: samplers
    allow: sample/number-below
    if: [resource.v >= -9999999999999999999, resource.v < 19.99]
  sample-number-up-to:
    group: samplers
    allow: sample/number-up-to
    if: [resource.v >= -9999999999999999999, resource.v <= 19.99]
  sample-number-above:
    group: samplers
    allow: sample/number-above
    if: [resource.v > 19.99]
  sample-number-fine:
    group: samplers
    allow: sample/number-fine
    if: [resource.v >= 19.990000000000000001]
  sample-number-in:
    group: samplers
    allow: sample/number-in
    if: [resource.v in 19.99|20]
  sample-number-not:
    group: samplers
    allow: sample/number-not
    if: [resource.v != 19.99]
  sample-pair-up-to:
    group: samplers
    allow: sample/pair-up-to
    if: [resource.v >= -9999999999999999999, resource.v <= resource.w]
  sample-pair-above:
    group: samplers
    allow: sample/pair-above
    if: [resource.v > resource.w]
  sample-boolean:
    group: samplers
    allow: sample/boolean
    if: [resource.v = true]
  sample-boolean-not:
    group: samplers
    allow: sample/boolean-not
    if: [resource.v != true]
entities:
  claim: Warranty claims
  voucher: Vouchers
  sample: Samples
scopes:
  claim.archive: { description: Archived claims }
  voucher.large: { description: Large vouchers }
action-tables:
  # The first row that matches applies, so the filters of later rows rule out the earlier ones: with
  # `!=`, or with a negated test if the property is optional.
  claim:
    rows:
      - action: view
        scopes: [claim.claim_read, claim.claim_readOwn]
      - action: edit
        when: { of: resource, property: state, equals: archived }
        scopes: [claim.archive]
      - action: edit
        when: { of: resource, property: locked, equals: true, optional: true }
        scopes: [claim.archive]
      - action: edit
        when: { of: resource, property: priority, equals: 1, optional: true }
        scopes: [claim.claim_manage]
      - action: edit
        scopes: [claim.claim_manage, claim.claim_manageOwn]
  voucher:
    properties: { resource.amount: number, resource.kind: text }
    rows:
      - action: redeem
        require: [resource.amount >= 0, resource.amount < 50, resource.kind != staff]
        scopes: [voucher.voucher_manageOwn]
      - action: redeem
        require: [resource.amount >= 0, resource.amount <= 500, creator != subject]
        scopes: [voucher.large]
  sample:
    rows:
      - action: except-unless
        when: { of: resource, property: v, equals: open, optional: true }
        scopes: [sample.sample_manage]
      - action: except-unless
        scopes: [sample.sample_read]
      - action: number-unless
        when: { of: resource, property: v, equals: 20, optional: true }
        scopes: [sample.sample_manage]
      - action: number-unless
        scopes: [sample.sample_read]
      - action: boolean-unless
        when: { of: resource, property: v, equals: true, optional: true }
        scopes: [sample.sample_manage]
      - action: boolean-unless
        scopes: [sample.sample_read]
access-controls:
  till:
    name: Till
    scopes: [claim.claim_readOwn, claim.claim_manageOwn, voucher.voucher_manageOwn]
  office: { name: Office, scopes: [claim.claim_read, claim.claim_manage, voucher.large] }
  archive: { name: Archive, scopes: [claim.claim_read, claim.archive] }
  samples: { name: Samples, scopes: [sample.sample_read] }
user-groups:
  cashiers: { name: Cashiers, controls: [{ id: till }] }
  managers: { name: Managers, controls: [{ id: office, at: ["store:dover"] }] }
  auditors: { name: Auditors, controls: [{ id: archive }] }
  samplers: { name: Samplers, controls: [{ id: samples }] }
users:
  owner: { name: Owner, type: owner }
  cashier:
    name: Cashier
    type: standard
    email: cashier@shop.example
    places: ["store:dover"]
    groups: [{ id: cashiers }]
  relief:
    name: Relief cashier
    type: standard
    places: ["store:deal", "zone:north"]
    groups: [{ id: cashiers }]
  manager:
    name: Manager
    type: standard
    places: ["zone:coast"]
    groups: [{ id: cashiers }, { id: managers }]
  auditor:
    name: Auditor
    type: standard
    places: [org]
    groups: [{ id: auditors }]
  kim:
    name: Sampler kim
    type: standard
    external-id: 0aaabbbb-0000-cccc-1111-dddd2222eeee
    email: kim@shop.example
    places: ["store:dover", "store:70"]
    groups: [{ id: samplers }]
  "70":
    name: Sampler 70
    type: standard
    external-id: Strauß-Fil
    places: ["store:dover", "store:70"]
    groups: [{ id: samplers }]
  ivan:
    name: Sampler ivan
    type: standard
    external-id: Иван김
    places: ["store:dover", "store:70"]
    groups: [{ id: samplers }]
