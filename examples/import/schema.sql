CREATE TABLE imports (
  tenant      text,
  id          text,
  lines       text[] NOT NULL,
  state       text NOT NULL DEFAULT 'open', -- or failed, done, expired, cancelled
  approved_by text,
  report      text,
  PRIMARY KEY (tenant, id)
);
