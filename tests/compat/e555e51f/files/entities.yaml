entities:
  warranty: Warranties
