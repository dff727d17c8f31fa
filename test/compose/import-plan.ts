// What imports.ts and its workers agree on.

export const SEEDS = '127.0.0.1:7101,127.0.0.1:7102,127.0.0.1:7103'
export const QUEUES = { imports: 'imports', parts: 'import-parts', reports: 'import-reports' }
export const PARTITIONS = 3
export const PARTS = 200
