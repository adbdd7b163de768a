# shellcheck shell=bash
# Follows interop.sh, and lets its editors issue refunds. The store never closes, so that the
# benchmark can run at any time.
todo store create dover --name Dover --time-zone Europe/London
todo entity create payback
todo entity actions set payback --creator-property soldBy --row \
    'issue=todo.contribute if resource.amount <= 50 and creator != subject and time in Mon-Sun 00:00-24:00'
